/** Converts failures of the store and of the watch cache to ApiErrors. */
import type { StoreFailure } from "../../../store/mod.ts";
import {
  type ApiError,
  type GroupResource,
  internalError,
  requestEntityTooLarge,
  serverTimeout,
  serviceUnavailable,
  timeout,
  tooManyRequests,
} from "../../api/status.ts";
import type { WatchCache } from "../cache/watch_cache.ts";

/**
 * Waits until the caches include all earlier writes.
 * Errors: rejects with ApiError if they lag.
 */
export async function waitFresh(watchCache: WatchCache): Promise<void> {
  if (watchCache.isFresh) return;
  if (await watchCache.waitFresh()) return;
  throw timeout("the store has no quorum, or the watch cache is behind it", 1);
}

/** The Status for a failure of the store. */
export function storeError(failure: StoreFailure, of: GroupResource, operation: string): ApiError {
  switch (failure.kind) {
    case "requestTooLarge":
      return requestEntityTooLarge("the object exceeds the store's limit, 1.5 MiB by default");
    case "tooManyRequests":
      return Object.assign(tooManyRequests("Too many requests, please try again later."), {
        detail: "too many writes wait for the store: check its disk and its other members",
      });
    case "timeout":
      return serverTimeout(of, operation, 1);
    case "noLeader":
    case "notLeader":
    case "stopped":
      return serviceUnavailable("the store has no leader at the moment");
    case "noSpace":
      return internalError(
        failure.directory === undefined
          ? "etcdserver: mvcc: database space exceeded"
          : `no space left on the server's disk (${failure.directory}); objects can still be deleted`,
      );
    default:
      return internalError(`the store returned ${failure.kind}`);
  }
}
