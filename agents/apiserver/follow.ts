/**
 * Watches of the server on its own objects, for as long as it runs. Continues after an unreadable
 * object is deleted.
 */
import type { KubeObject, WatchEvent } from "../api/meta.ts";
import type { Resource } from "../api/resource.ts";
import { ApiError, type Status } from "../api/status.ts";
import { logOnce } from "../machine/log.ts";
import type { Dependencies } from "./dependencies.ts";
import { cacheOf, prefixOf } from "./cache/lookup.ts";

/** Delay before a failed watch is restarted. */
const RETRY_MILLIS = 1_000;

/**
 * @param matches selects the objects; absent = all
 * @param changed called after one or several changes; the next call waits for it
 */
export function follow(
  deps: Pick<Dependencies, "clock" | "log" | "watchCache">,
  { resource, matches }: {
    readonly resource: Resource;
    readonly matches?: (object: KubeObject) => boolean;
  },
  changed: () => void | Promise<void>,
): void {
  const cache = cacheOf(deps.watchCache, resource);
  const selection = {
    keyPrefix: prefixOf(resource),
    ...(matches === undefined ? {} : { matches }),
  };
  const once = async () => {
    const outcome = cache.watch({ kind: "state" }, { selection, wantsBookmarks: false });
    if (outcome.kind !== "started") return;
    for await (const batch of outcome.watcher) {
      refuseFailure(batch);
      await changed();
    }
  };
  const run = async () => {
    // The watch fails every second until the missing key is configured.
    const report = logOnce((error) =>
      deps.log("error", `watch of ${resource.plural} failed`, { error })
    );
    while (!deps.watchCache.isClosed) {
      try {
        await once();
      } catch (error) {
        report(`${error}`);
        await new Promise<void>((resolve) => void deps.clock.after(RETRY_MILLIS, resolve));
      }
    }
  };
  void run();
}

/**
 * Runs one round at a time; requests during a round start one more.
 * @param failure the log message for a round that throws
 */
export function rounds(
  deps: Pick<Dependencies, "log" | "watchCache">,
  failure: string,
  round: () => Promise<void>,
): () => void {
  let isRunning = false;
  let isDue = false;
  const run = async () => {
    isRunning = true;
    while (isDue && !deps.watchCache.isClosed) {
      isDue = false;
      await round().catch((error) => deps.log("error", failure, { error: `${error}` }));
    }
    isRunning = false;
  };
  return () => {
    isDue = true;
    if (!isRunning) void run();
  };
}

/** Errors: throws the ApiError with which a watch ends. */
function refuseFailure(batch: readonly WatchEvent[]): void {
  for (const { type, object } of batch) {
    if (type === "ERROR") throw new ApiError(object as unknown as Status);
  }
}
