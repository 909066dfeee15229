/**
 * Calls between the main thread and a worker, in both directions and in order. An ApiError arrives
 * as such; any other error as a plain one.
 */
import { type Channel, encodeJson } from "../../../store/base/threads/channel.ts";
import { parseExactJson } from "../../api/large_integers.ts";
import { ApiError, type Status } from "../../api/status.ts";
import { WithBytes } from "./messages.ts";

const Message = {
  /** Bytes for the next call or result. */
  bytes: 0,
  /** Changes of the caches (`change_feed.ts`). */
  changes: 1,
  call: 2,
  result: 3,
} as const;

type Result = { readonly value?: unknown; readonly status?: Status; readonly error?: string };

// deno-lint-ignore no-explicit-any
type Call = (argument: any, ...bytes: any[]) => unknown;
type Calls<T> = { readonly [Name in keyof T]: Call };

export interface LinkParts<Own> {
  readonly channel: () => Channel;
  readonly own: Own;
  /** Runs the steps for received calls and results, in their order. */
  readonly schedule: (step: () => void) => void;
  /** Called before each call or result is sent. */
  readonly beforeSend?: () => void;
  readonly onChanges?: (bytes: Uint8Array) => void;
}

const decoder = new TextDecoder();

export class Link<Own extends Calls<Own>, Other extends Calls<Other>> {
  readonly #parts: LinkParts<Own>;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  #lastId = 0;
  #bytes: Uint8Array[] = [];
  #failure: Error | null = null;

  constructor(parts: LinkParts<Own>) {
    this.#parts = parts;
  }

  /** Errors: rejects with the error of the function, or with that of `fail`. */
  call<Name extends keyof Other>(
    name: Name,
    ...[argument, ...bytes]: Parameters<Other[Name]>
  ): Promise<Awaited<ReturnType<Other[Name]>>> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    const id = this.#lastId = (this.#lastId + 1) >>> 0;
    const waiter = Promise.withResolvers<unknown>();
    this.#send(Message.call, id, [name, argument], bytes);
    this.#pending.set(id, waiter);
    return waiter.promise as Promise<Awaited<ReturnType<Other[Name]>>>;
  }

  sendChanges(bytes: Uint8Array): void {
    this.#parts.channel().send(Message.changes, 0, bytes);
  }

  /** Rejects the pending calls, and all later ones. */
  fail(error: Error): void {
    this.#failure = error;
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
  }

  receive(kind: number, id: number, message: Uint8Array): void {
    if (kind === Message.changes) return this.#parts.onChanges!(message);
    if (kind === Message.bytes) return void this.#bytes.push(message.slice());
    const content = parseExactJson(decoder.decode(message));
    const bytes = this.#bytes;
    this.#bytes = [];
    this.#parts.schedule(
      kind === Message.call
        ? () => void this.#respond(id, content, bytes)
        : () => this.#settle(id, content, bytes),
    );
  }

  async #respond(
    id: number,
    [name, argument]: [keyof Own, unknown],
    bytes: readonly Uint8Array[],
  ): Promise<void> {
    try {
      const value = await this.#parts.own[name](argument, ...bytes);
      if (value instanceof WithBytes) {
        this.#send(Message.result, id, { value: value.value }, [value.bytes]);
      } else this.#send(Message.result, id, { value }, []);
    } catch (error) {
      const result: Result = error instanceof ApiError
        ? { status: error.status }
        : { error: (error instanceof Error ? error.stack : undefined) ?? String(error) };
      this.#send(Message.result, id, result, []);
    }
  }

  #settle(id: number, { value, status, error }: Result, [bytes]: readonly Uint8Array[]): void {
    const waiter = this.#pending.get(id);
    this.#pending.delete(id);
    if (status !== undefined) waiter?.reject(new ApiError(status));
    else if (error !== undefined) waiter?.reject(new Error(error));
    else waiter?.resolve(bytes === undefined ? value : new WithBytes(value, bytes));
  }

  #send(kind: number, id: number, content: unknown, bytes: readonly Uint8Array[]): void {
    const json = encodeJson(content);
    const channel = this.#parts.channel();
    this.#parts.beforeSend?.();
    for (const one of bytes) if (one !== undefined) channel.send(Message.bytes, 0, one);
    channel.send(kind, id, json);
  }
}
