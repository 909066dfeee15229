/**
 * The path of a call that does not arrive over HTTP: from a component in this process, or from the
 * server itself. `pipeline/call_pipeline.ts` implements it.
 */
import type { ApiCall, WatchStream } from "../../api/call.ts";
import type { UserInfo } from "../../api/meta.ts";
import { groupResourceOf } from "../../api/resource_names.ts";
import { ApiError, conflict } from "../../api/status.ts";
import type { StoredObject } from "../cache/stored_object.ts";
import type { WatchCall } from "../requests/call_request.ts";
import type { VerbResponse } from "./responses.ts";
import { type CommitDependencies, commitPut, type PutParts } from "./commit.ts";

/** Audits, authorizes and counts a call like its request over HTTP. */
export interface Calls {
  /**
   * @param perform receives the call with the annotations of its audit event
   * Errors: rejects with ApiError 403, 500 if the audit event can't be stored, or as `perform`.
   */
  run<T extends ApiCall>(
    call: T,
    perform: (call: T) => Promise<VerbResponse>,
  ): Promise<VerbResponse>;
  /** Like `run`; the audit trail ends with the watch. */
  watch(call: WatchCall, start: () => Promise<WatchStream>): Promise<WatchStream>;
  /** True if calls of a user need neither a decision nor an audit event, and `count` suffices. */
  isUnobserved(user: UserInfo): boolean;
  /**
   * Counts calls of one kind that ended together.
   * @param outcomes null for each that created its object
   */
  count(call: ApiCall, outcomes: readonly (null | Error)[], millis: number): void;
}

export interface CallDependencies extends CommitDependencies {
  readonly calls: Calls;
}

/**
 * Like `commitPut`, as an update of the object's status by a user. It is not admitted.
 * Errors: rejects with ApiError.
 */
export async function commitStatus(
  deps: CallDependencies,
  user: UserInfo,
  parts: PutParts,
): Promise<StoredObject | null> {
  const { resource, draft: object } = parts;
  const { namespace = "", name = "" } = object.metadata;
  const target = { resource, subresource: "status", namespace, name, user };
  try {
    const response = await deps.calls.run(
      { ...target, verb: "update", object, options: {} },
      async () => {
        const stored = await commitPut(deps, parts);
        if (stored === null) throw conflict(groupResourceOf(resource), name);
        return { kind: "stored", stored, created: false };
      },
    );
    return response.kind === "stored" ? response.stored : null;
  } catch (error) {
    if (error instanceof ApiError && error.reason === "Conflict") return null;
    throw error;
  }
}
