/**
 * Outcomes of a replicated command or a local read.
 * Source: the responses of the etcd v3.6 API (rpc.proto), without their headers.
 */
import type {
  AuthFailure,
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  StoreFailure,
  TxnResponse,
} from "./types.ts";

/** By their numbers in etcd's API. */
export const ALARM_TYPES = ["none", "noSpace", "corrupt"] as const;
export type AlarmType = typeof ALARM_TYPES[number];

export interface AlarmMember {
  /** Unsigned 64-bit member id. */
  readonly memberId: bigint;
  readonly alarm: AlarmType;
}

export type PermissionType = "read" | "write" | "readWrite";

/** A grant on one key (`rangeEnd` empty) or a range; `rangeEnd` of one zero byte = open ended. */
export interface Permission {
  readonly type: PermissionType;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** Outcomes that are neither data nor a failure. Lists are sorted. */
export type AdminOutcome =
  | { readonly kind: "compactedTo"; readonly revision: number; readonly compactRevision: number }
  | { readonly kind: "lease"; readonly id: bigint; readonly ttlSeconds: number }
  | { readonly kind: "revoked"; readonly revision: number }
  | { readonly kind: "checkpointed" }
  | { readonly kind: "versionSet" }
  | { readonly kind: "alarms"; readonly alarms: readonly AlarmMember[] }
  | { readonly kind: "authChanged"; readonly authRevision: number };

export type ApplyOutcome =
  | PutResponse
  | DeleteRangeResponse
  | TxnResponse
  | RangeResponse
  | AdminOutcome
  | StoreFailure;

/** The authenticated user of a request; absent = no token given. */
export interface Identity {
  readonly user: string;
  /** Auth revision at which the token was checked. */
  readonly authRevision: number;
}

/** Every kind, so that a new one does not compile before it is listed here. */
const FAILURES = new Set(Object.keys(
  {
    compacted: true,
    futureRevision: true,
    leaseNotFound: true,
    leaseExists: true,
    leaseTtlTooLarge: true,
    keyNotFound: true,
    emptyKey: true,
    valueProvided: true,
    leaseProvided: true,
    duplicateKey: true,
    tooManyOps: true,
    invalidSortOption: true,
    invalidRequest: true,
    requestTooLarge: true,
    tooManyRequests: true,
    noSpace: true,
    corrupt: true,
    noLeader: true,
    notLeader: true,
    timeout: true,
    stopped: true,
    auth: true,
  } satisfies Record<StoreFailure["kind"], true>,
));

/**
 * Distinguishes failures from other outcomes.
 * @param outcome any outcome of this directory
 * @returns true for a `StoreFailure`
 */
export function isFailure(outcome: { readonly kind: string }): outcome is StoreFailure {
  return FAILURES.has(outcome.kind);
}

/**
 * Creates the failure for a violated auth rule.
 * @param reason etcd's name of the broken rule.
 * @returns the failure.
 */
export function authFailure(reason: AuthFailure): StoreFailure {
  return { kind: "auth", reason };
}
