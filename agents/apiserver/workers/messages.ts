/** Messages between the main thread and a worker. */
import type { KubeObject, UserInfo } from "../../api/meta.ts";
import type { Resource, Verb } from "../../api/resource.ts";
import type { AdmissionSwitches } from "../admission/plugins.ts";
import type { AccessAttributes, Decision } from "../auth/authorize.ts";
import type { Layout } from "../cache/stored_bytes.ts";
import type { ApiServerConfig } from "../config.ts";
import type { ResourceRoute } from "../http/route.ts";
import type { Log } from "../interfaces.ts";
import type { CredentialsFor } from "../outgoing/webhook_caller.ts";
import type { AuditPlan } from "../requests/plan_level.ts";
import type { CallRecord } from "../requests/trail.ts";
import type { Delta } from "./draft_delta.ts";

export interface WorkerSettings
  extends Pick<ApiServerConfig, "consistentReads" | "nodePorts" | "runtimeConfig" | "serviceCidr"> {
  readonly admission: AdmissionSwitches;
  readonly mailbox: SharedArrayBuffer;
}

export type ResourceName = Pick<Resource, "group" | "version" | "plural">;

export function nameOf({ group, version, plural }: Resource): ResourceName {
  return { group, version, plural };
}

/** The headers that decoding and encoding read. */
export const JOB_HEADERS: readonly string[] = ["accept", "content-type", "user-agent"];

/** A write that has passed authentication, flow control and authorization. */
export interface Job {
  readonly method: string;
  readonly path: string;
  readonly query: string;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly user: UserInfo;
  readonly verb: Verb;
  readonly resource: ResourceName;
  readonly place: Omit<ResourceRoute, "resource">;
  readonly nowMillis: number;
  /** Absent if the request is not audited. */
  readonly audit?: AuditPlan;
  /** The version that the write replaces; its bytes follow the body. */
  readonly old?: {
    readonly revision: number;
    readonly layout: Layout | null;
    readonly isStale: boolean;
  };
  /** The objects of admission manifests by plural; absent if they are unchanged. */
  readonly manifests?: Readonly<Record<string, readonly KubeObject[]>>;
}

export interface JobResponse {
  readonly status: number;
  readonly contentType: string;
  readonly headers: readonly string[];
  readonly record?: CallRecord;
}

/** One object to store, if its key has the expected revision. */
export interface Put {
  readonly resource: ResourceName;
  readonly key: string;
  readonly expectedRevision: number;
  readonly layout: Layout | null;
  readonly draft: Delta;
  /** The base of `draft`: the replaced version, or the last draft of a slot; absent = none. */
  readonly base?: "replaced" | number;
  /** The slot that retains this draft. */
  readonly slot?: number;
}

/** A result with bytes, which are not encoded as JSON. */
export class WithBytes<T> {
  constructor(readonly value: T, readonly bytes: Uint8Array) {}
}

/** The functions of a worker. Each has one argument in JSON, and any number in bytes. */
export interface WorkerCalls {
  /** The caches are complete. */
  start(_: null): void;
  perform(job: Job, body: Uint8Array, old?: Uint8Array): Promise<WithBytes<JobResponse>>;
  /** @returns the CPU time of its thread */
  busyMillis(_: null): number;
}

/** The functions of the main thread. Writes return their revision; null after a conflict. */
export interface MainCalls {
  put(put: Put, value: Uint8Array): Promise<number | null>;
  putStatus(
    put: Pick<Put, "resource" | "key" | "expectedRevision"> & {
      readonly user: UserInfo;
      readonly draft: KubeObject;
    },
  ): Promise<number | null>;
  remove(put: Pick<Put, "resource" | "key" | "expectedRevision">): Promise<number | null>;
  createNamespace(name: string): Promise<void>;
  waitFor(revision: number): Promise<boolean>;
  waitFresh(_: null): Promise<boolean>;
  decide(access: AccessAttributes): Decision | Promise<Decision>;
  observeWebhook(observation: readonly [labels: string, seconds: number]): void;
  log(entry: Parameters<Log>): void;
}

/** The functions of the main thread for code that can't await. */
export interface BlockingCalls {
  /** @returns the stored bytes of a version; none if they are no longer retained */
  value(version: readonly [key: string, revision: number]): Uint8Array;
  authorize(access: AccessAttributes): Decision;
  credentials(webhook: Parameters<CredentialsFor>): ReturnType<CredentialsFor>;
}
