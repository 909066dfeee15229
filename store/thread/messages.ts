/** The messages between a store's thread and its user. Their ID is that of a call or a watch. */
import { ProtoWriter } from "../base/protobuf.ts";
import type { TlsServerConfig } from "../base/http2/tls_server.ts";
import type { Channel } from "../base/threads/channel.ts";
import type { StoreOptions } from "../member/config.ts";
import type { MemberErrorKind } from "../member/member_error.ts";
import type { MemberRecord } from "../member/membership.ts";
import type { StoreStatus } from "../store.ts";
import { readValue, writeValue } from "./values.ts";

/** Long bytes of the next value, in either direction. */
const PART = 0;

/** To the thread. The three writes have etcd's request message; the others have a value. */
export const REQUEST = {
  put: 1,
  deleteRange: 2,
  txn: 3,
  range: 4,
  /** A name of `Calls`, and its argument. */
  call: 5,
  watch: 6,
  progress: 7,
  cancel: 8,
} as const;

/** From the thread. */
export const RESPONSE = {
  result: 1,
  /** A call has thrown; has a `SentError`. */
  error: 2,
  notice: 3,
  /** Precedes the results and events that depend on it. */
  state: 4,
  /** The arguments of `Log`. */
  log: 5,
  /** The member can't continue; has a `SentError`. */
  failed: 6,
} as const;

/** The arguments of `openServedStore`. */
export interface OpenRequest {
  readonly options: StoreOptions;
  readonly listenClientUrls: readonly string[];
  readonly tls: TlsServerConfig | undefined;
}

/** The properties that the user reads synchronously. */
export interface MemberState {
  readonly revision: number;
  /** Only the properties that have changed. */
  readonly status: Partial<StoreStatus>;
  /** Absent if they have not changed. */
  readonly members?: readonly MemberRecord[];
}

export interface SentError {
  readonly message: string;
  /** Only of a `MemberError`. */
  readonly kind?: MemberErrorKind;
}

const WRITER_BYTES = 64 * 1024;

/** Sends and receives the values of one side of a channel. */
export class ValueLine {
  readonly #channel: Channel;
  readonly #sendPart: (part: Uint8Array) => void;
  #writer = new ProtoWriter(WRITER_BYTES);
  readonly #parts: Uint8Array[] = [];

  /** @param isConstant true if the bytes in values never change, and can wait without a copy */
  constructor(channel: Channel, isConstant: boolean) {
    this.#channel = channel;
    this.#sendPart = (part) => channel.send(PART, 0, part, isConstant);
  }

  send(kind: number, id: number, value: unknown): void {
    const writer = this.#writer;
    writer.reset();
    writeValue(writer, value, this.#sendPart);
    const hasGrown = writer.bytes.length > WRITER_BYTES;
    this.#channel.send(kind, id, writer.view(), hasGrown);
    if (hasGrown) this.#writer = new ProtoWriter(WRITER_BYTES);
  }

  /** @returns true if the message is a part of the next value */
  takePart(kind: number, bytes: Uint8Array): boolean {
    if (kind !== PART) return false;
    this.#parts.push(bytes.length === bytes.buffer.byteLength ? bytes : bytes.slice());
    return true;
  }

  read<T>(bytes: Uint8Array): T {
    const value = readValue(bytes, this.#parts);
    this.#parts.length = 0;
    return value as T;
  }
}
