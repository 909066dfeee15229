/** The messages between the main thread and a write thread. */
import type { UserInfo } from "../../api/meta.ts";
import type { AdmissionSwitches } from "../admission/plugins.ts";
import type { Layout } from "../cache/stored_bytes.ts";
import type { ApiSwitch } from "../runtime_config.ts";

export const Message = {
  /** From the thread: it has loaded its modules. */
  ready: 0,
  /** To the thread: stored bytes or a request's body, for the next message that needs them. */
  bytes: 1,
  /** To the thread: a `CopyChange` as JSON. */
  change: 2,
  /** To the thread: a `Job` as JSON, after the body and the stored object, if there is one. */
  job: 3,
  /** From the thread: a `Prepared` as text, after the bytes to store. */
  prepared: 4,
  /** From the thread: an `Outcome` of a write that changes nothing, as JSON. */
  unchanged: 5,
  /** From the thread: it leaves the write to the main thread; the key prefix that it lacks. */
  declined: 6,
} as const;

export interface WriteThreadSettings {
  readonly admission: AdmissionSwitches;
  readonly runtimeConfig: readonly ApiSwitch[];
}

/** A change of the copy of one resource's cache. A put follows its stored bytes. */
export type CopyChange =
  | readonly ["begin", prefix: string]
  | readonly ["put" | "delete", prefix: string, key: string, revision: number];

/** A request that has passed authentication, flow control and authorization. */
export interface Job {
  readonly verb: "create" | "update" | "patch";
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly subresource: string;
  readonly namespace: string;
  readonly name: string;
  readonly query: string;
  readonly contentType?: string;
  readonly userAgent?: string;
  readonly user: UserInfo;
  readonly nowMillis: number;
  /** Of the stored object; 0 for a create. */
  readonly revision: number;
  readonly layout: Layout | null;
}

export interface Outcome {
  readonly warnings: readonly string[];
  /** The copies that the write has read, by their positions in the order of their `begin`. */
  readonly read: readonly number[];
}
