/** GET of one object, or of its scale. Reads the cache, never the store. */
import type { CallTarget } from "../../api/call.ts";
import { notFound, tooLargeResourceVersion } from "../../api/status.ts";
import type { StoredObject } from "../cache/stored_object.ts";
import type { WatchCache } from "../cache/watch_cache.ts";
import { type ConversionDependencies, convertStored } from "../custom/webhook.ts";
import { parseResourceVersion } from "../registry.ts";
import type { VerbResponse } from "../storage/responses.ts";
import { groupResourceOf } from "../../api/resource_names.ts";
import { waitFresh } from "../storage/store_errors.ts";
import { cacheOf, keyOf } from "../cache/lookup.ts";
import { malformedVersion } from "./malformed_version.ts";

/**
 * The stored object of a target.
 * Errors: throws ApiError 404.
 */
export async function readStored(
  deps: ConversionDependencies,
  target: CallTarget,
): Promise<StoredObject> {
  if (!deps.watchCache.isFresh) await waitFresh(deps.watchCache);
  const stored = readCached(deps.watchCache, target);
  const { resource } = target;
  if (resource.custom?.callsWebhook) {
    await convertStored(deps, resource, [stored.object], target.caller);
  }
  return stored;
}

/**
 * Like `readStored`, but synchronous if the caches are fresh, so that writes without a wait are
 * sent to the store together.
 */
export function readNow(
  deps: ConversionDependencies,
  target: CallTarget,
): StoredObject | Promise<StoredObject> {
  const waits = !deps.watchCache.isFresh || target.resource.custom?.callsWebhook;
  return waits ? readStored(deps, target) : readCached(deps.watchCache, target);
}

/** Like `readStored`, but reads the caches without waiting. */
export function readCached(watchCache: WatchCache, target: CallTarget): StoredObject {
  const stored = cacheOf(watchCache, target.resource).get(keyOf(target));
  if (stored === undefined) throw notFound(groupResourceOf(target.resource), target.name);
  return stored;
}

export async function getObject(
  watchCache: WatchCache,
  target: CallTarget,
  resourceVersion = "",
): Promise<VerbResponse> {
  const isCurrent = resourceVersion === "" && watchCache.isFresh;
  if (!isCurrent) await waitForVersion(watchCache, resourceVersion);
  return { kind: "stored", stored: readCached(watchCache, target), created: false };
}

/**
 * Waits for the resourceVersion of a read: "" = the latest, "0" = any, otherwise at least this one.
 */
export async function waitForVersion(
  watchCache: WatchCache,
  resourceVersion: string,
): Promise<void> {
  if (resourceVersion === "") return waitFresh(watchCache);
  const revision = parseResourceVersion(resourceVersion);
  if (revision === null) throw malformedVersion(resourceVersion, "query");
  if (revision <= watchCache.revision) return;
  if (!await watchCache.waitFor(revision)) {
    throw tooLargeResourceVersion(revision, watchCache.revision);
  }
}
