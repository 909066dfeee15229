/**
 * Access checks of the etcd services that no key of a request determines.
 * Source: etcd's requireAuthInfo (v3.7), and its threat model for open watches.
 */
import type { Watcher } from "../../mvcc/api.ts";
import { authFailure, type Identity } from "../../mvcc/outcome.ts";
import type { StoreFailure, WatchRequest } from "../../mvcc/types.ts";
import type { UnaryCall } from "../../base/grpc/unary_call.ts";
import type { ServiceContext } from "./context.ts";

/** As `context.asCaller`, for a call that needs a user, but no permission, while auth is enabled. */
export function asUser(
  context: ServiceContext,
  call: UnaryCall,
  body: (caller: Identity | null) => void,
): void {
  context.asCaller(call, (caller) => {
    if (caller !== null || !context.member.auth.enabled()) body(caller);
    else context.fail(call, authFailure("userEmpty"));
  });
}

interface Grant {
  readonly user: string;
  /** Null for a watch that started without auth: only root keeps it. */
  readonly request: WatchRequest | null;
  /** The auth revision at which the user had the permission. */
  authRevision: number;
}

/** Checks the watches of one stream again after each change of users and roles. */
export class WatchGrants {
  readonly #context: ServiceContext;
  readonly #call: UnaryCall;
  /** Absent while auth is disabled, so that such watches take no memory here. */
  #grants: WeakMap<Watcher, Grant> | undefined;

  constructor(context: ServiceContext, call: UnaryCall) {
    this.#context = context;
    this.#call = call;
  }

  /** @param caller null if auth is disabled */
  add(watch: Watcher, { key, rangeEnd }: WatchRequest, caller: Identity | null): void {
    if (caller === null) return;
    const request = { key: Uint8Array.from(key), rangeEnd: Uint8Array.from(rangeEnd ?? []) };
    (this.#grants ??= new WeakMap()).set(watch, { ...caller, request });
  }

  /** @returns the failure if a watch must not receive events any more */
  check(watch: Watcher): StoreFailure | null {
    const { member } = this.#context;
    if (!member.auth.enabled()) return null;
    const authRevision = member.auth.revision();
    let grant = this.#grants?.get(watch);
    if (grant?.authRevision === authRevision) return null;
    if (grant === undefined) {
      const found = this.#context.callerOf(this.#call);
      if (found.kind !== "caller") return found;
      grant = { user: found.caller?.user ?? "", request: null, authRevision: 0 };
      (this.#grants ??= new WeakMap()).set(watch, grant);
    }
    const caller = { user: grant.user, authRevision };
    const failure = grant.request === null
      ? member.auth.requireAdmin(caller)
      : member.checkWatch(grant.request, caller);
    if (failure === null) grant.authRevision = authRevision;
    return failure;
  }
}
