/** One case on one of the two servers: sends its requests and records the results to compare. */
import { findResource, resources } from "../../agents/api/resources.ts";
import { pause } from "../system/store/member_process.ts";
import { clean, type Essence, essenceOf } from "./essence.ts";
import type { Json, Peer, PeerResponse } from "./peer.ts";
import { passBarrier } from "./barrier.ts";

const POLL_MILLIS = 150;
const CONFLICT = 409;

export const MEDIA_TYPES = {
  json: "application/json-patch+json",
  merge: "application/merge-patch+json",
  strategic: "application/strategic-merge-patch+json",
  apply: "application/apply-patch+yaml",
} as const;
export type PatchType = keyof typeof MEDIA_TYPES;

export interface RequestOptions {
  readonly body?: unknown;
  /** Rebuilds the body after a conflict with another writer, such as a controller. */
  readonly remake?: () => Promise<unknown>;
  readonly patch?: PatchType;
  readonly headers?: Readonly<Record<string, string>>;
  /** The name of the step. Default: method, path and body. */
  readonly label?: string;
  /** Sends the request without comparing the response. */
  readonly isQuiet?: boolean;
  /** The part of a JSON response that is compared. */
  readonly only?: (json: Json) => Json;
}

export interface Step {
  readonly label: string;
  readonly value: Essence | Json;
}

export class Session {
  readonly peer: Peer;
  readonly namespace: string;
  readonly steps: Step[] = [];
  /** Sent with every request. */
  headers: Readonly<Record<string, string>> = {};
  /** Runs after the case, the last one first. */
  readonly cleanups: (() => Promise<unknown>)[] = [];
  readonly #wants: (label: string) => boolean;

  constructor(peer: Peer, namespace: string, wants: (label: string) => boolean) {
    this.peer = peer;
    this.namespace = namespace;
    this.#wants = wants;
  }

  /**
   * The path of a resource of the case's namespace: `pods/x/status?a=b`, `apps/v1/deployments`.
   * Others begin with a slash and are used as they are.
   */
  path(short: string): string {
    const text = short.replaceAll("{ns}", this.namespace);
    if (text.startsWith("/")) return text;
    const [, group, version, plural, rest] = /^(?:([^/?]+)\/(v\d\w*)\/)?([^/?]+)(.*)$/s.exec(text)!;
    const row = group === undefined
      ? resources.find((one) => one.group === "" && one.plural === plural)
      : findResource(group, version, plural);
    const root = group === undefined ? "/api/v1" : `/apis/${group}/${version}`;
    const scope = row?.namespaced === false ? "" : `/namespaces/${this.namespace}`;
    return `${root}${scope}/${plural}${rest}`;
  }

  /** True if the selection of the command line includes this step. */
  wants(label: string): boolean {
    return this.#wants(label);
  }

  async send(method: string, path: string, options: RequestOptions = {}): Promise<PeerResponse> {
    const { patch, isQuiet = false, only } = options;
    const body = typeof options.body === "object"
      ? JSON.stringify(options.body).replaceAll("{ns}", this.namespace)
      : options.body;
    const type = patch === undefined ? "application/json" : MEDIA_TYPES[patch];
    const headers = {
      ...(body === undefined ? {} : { "content-type": type }),
      ...this.headers,
      ...options.headers,
    };
    const response = await this.peer.send(method, this.path(path), body, headers);
    if (response.code === CONFLICT && options.remake !== undefined) {
      const { remake, ...rest } = options;
      return await this.send(method, path, { ...rest, body: await remake() });
    }
    if (isQuiet) return response;
    const sent = body === undefined
      ? ""
      : ` ${typeof body === "string" ? body : JSON.stringify(body)}`;
    const verb = patch === undefined ? method : `${method}:${patch}`;
    const label = options.label ?? `${verb} ${path}${sent}`;
    const isChosen = only !== undefined && response.json !== undefined && response.code < 400;
    const value = isChosen
      ? { code: response.code, body: clean(only(response.json)) }
      : essenceOf(response);
    this.steps.push({ label, value });
    return response;
  }

  note(label: string, value: Json): void {
    this.steps.push({ label, value: clean(value) });
  }

  /** The body of a GET that is not compared. */
  async read(path: string): Promise<Json> {
    return (await this.send("GET", path, { isQuiet: true })).json;
  }

  /** Polls until the reading is truthy, or the time is up and controllers have run after that. */
  async until<T>(read: () => Promise<T>, millis = 20_000): Promise<T> {
    const end = performance.now() + millis;
    for (;;) {
      const value = await read();
      if (value || millis === 0) return value;
      if (performance.now() > end) return await passBarrier(this.peer).then(read);
      await pause(POLL_MILLIS);
    }
  }

  /** Polls until the reading has stayed the same for a while, and after a barrier too. */
  async rest(read: () => Promise<Json>, quietMillis = 1_500, millis = 45_000): Promise<void> {
    const end = performance.now() + millis;
    let last: string | undefined;
    let since = performance.now();
    while (performance.now() < end) {
      const isQuiet = last !== undefined && performance.now() - since >= quietMillis;
      if (isQuiet) await passBarrier(this.peer);
      const next = JSON.stringify(await read()) ?? "";
      if (next !== last) since = performance.now();
      else if (isQuiet) return;
      last = next;
      await pause(POLL_MILLIS);
    }
  }
}
