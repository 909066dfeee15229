/**
 * Decides who reads the past: a permission in a namespace begins with the creation of that
 * namespace, so it does not extend to an earlier one of the same name. An earlier revision gets
 * 410, as a compacted one does, and clients list the present again. The rule is checked before a
 * verb chooses between the cache, the store and the history on disk. A get needs no check, because
 * it never returns an earlier state.
 */
import type { CallTarget, ListOptions } from "../../api/call.ts";
import { groupResourceOf } from "../../api/resource_names.ts";
import { namespaces } from "../../api/resources.ts";
import {
  type ApiError,
  continueExpired,
  expired,
  tooOldResourceVersion,
} from "../../api/status.ts";
import { cacheOf, isCached, keyOf } from "../cache/lookup.ts";
import type { Dependencies } from "../dependencies.ts";
import { encodeKey, parseResourceVersion } from "../registry.ts";
import { selectedName } from "../requests/request_info.ts";
import { storeError, waitFresh } from "../storage/store_errors.ts";
import { decodeContinue, encodeContinue } from "./continue_token.ts";
import { selectionOf, type SelectorTexts } from "./selection.ts";

export type PastDependencies = Pick<Dependencies, "authorizer" | "store" | "watchCache">;

/** The parts of a request, other than its target, that an authorizer considers. */
interface Read extends SelectorTexts {
  readonly verb: "list" | "watch" | "deletecollection";
}

/**
 * Checks the revision of a list, or of the list that a deletecollection returns.
 * @returns a Promise only if the check has to wait
 * Errors: rejects with ApiError; 410 if the user must not read the revision.
 */
export function checkListRevision(
  deps: PastDependencies,
  target: CallTarget & Pick<Read, "verb">,
  options: ListOptions,
): Promise<void> | undefined {
  const point = options.continue ? decodeContinue(options.continue) : null;
  // The verb rejects a malformed token.
  if (typeof point === "string") return;
  const revision = point?.revision ?? fixedRevision(options);
  if (revision <= 0 || isSinceCreation(deps, target, revision)) return;
  return laterStart(deps, target, revision, { ...options, verb: target.verb }).then((first) => {
    if (first === null) return;
    if (point === null) throw beforeCreation(target, revision, first);
    throw continueExpired(encodeContinue({ revision: -1, start: point.start }));
  });
}

/** @returns the revision whose state a first page requests; 0 if a newer state is allowed */
function fixedRevision({ limit = 0, resourceVersion, resourceVersionMatch }: ListOptions): number {
  const isFixed = resourceVersionMatch ? resourceVersionMatch === "Exact" : limit > 0;
  if (!isFixed || !resourceVersion) return 0;
  return parseResourceVersion(resourceVersion) ?? 0;
}

/**
 * A watch can resume from before the creation of its namespace if it misses no change by that.
 * @returns the revision after which the watch begins
 * Errors: rejects with ApiError; 410 if the user must not read some of the changes.
 */
export async function resumedRevision(
  deps: PastDependencies,
  target: CallTarget,
  selectors: SelectorTexts,
  revision: number,
): Promise<number> {
  const first = await laterStart(deps, target, revision, { ...selectors, verb: "watch" });
  if (first === null) return revision;
  // Only a cache can tell cheaply that nothing would be missed.
  if (!isCached(target.resource)) throw beforeCreation(target, revision, first);
  await waitFresh(deps.watchCache);
  const { keyPrefix } = selectionOf(target, selectors);
  const replay = cacheOf(deps.watchCache, target.resource)
    .watch({ kind: "after", revision }, { selection: { keyPrefix }, wantsBookmarks: false });
  if (replay.kind === "tooOld") throw tooOldResourceVersion(revision, replay.oldestRevision);
  // A closed watcher still delivers the changes that it has replayed.
  replay.watcher.close();
  const { done, value: changes } = await replay.watcher.next();
  if (!done && Number(changes[0].object.metadata.resourceVersion) <= first) {
    throw beforeCreation(target, revision, first);
  }
  return first;
}

/**
 * True if the cache shows that the namespace existed at the revision, or the request names none.
 * Nearly all requests end here, without a call of the authorizer or the store.
 */
export function isSinceCreation(
  { watchCache }: PastDependencies,
  { namespace }: CallTarget,
  revision: number,
): boolean {
  if (namespace === "") return true;
  const stored = cacheOf(watchCache, namespaces).get(keyOfNamespace(namespace));
  return stored !== undefined && stored.revision <= revision;
}

function keyOfNamespace(name: string): string {
  return keyOf({ resource: namespaces, namespace: "", name });
}

/**
 * @returns null if the user may read the revision; otherwise the first one that the user may read
 * Errors: rejects with ApiError if the store can't be read.
 */
export async function laterStart(
  deps: PastDependencies,
  target: CallTarget,
  revision: number,
  read: Read = { verb: "list" },
): Promise<number | null> {
  if (isSinceCreation(deps, target, revision)) return null;
  if (await isAllowedEverywhere(deps, target, read)) return null;
  const key = encodeKey(keyOfNamespace(target.namespace));
  const found = await deps.store.range({ kind: "range", key, keysOnly: true });
  if (found.kind !== "range") throw storeError(found, groupResourceOf(target.resource), read.verb);
  // A namespace that does not exist has only the present.
  const first = found.kvs[0]?.createRevision ?? found.revision;
  return first <= revision ? null : first;
}

/** True if the user may make the same request for all namespaces. */
async function isAllowedEverywhere(
  { authorizer }: PastDependencies,
  { name, resource, user }: CallTarget,
  { fieldSelector, labelSelector, verb }: Read,
): Promise<boolean> {
  const decision = await authorizer.decide({
    user,
    verb,
    group: resource.group,
    version: resource.version,
    resource: resource.plural,
    subresource: "",
    namespace: "",
    name: verb === "deletecollection" ? "" : name || selectedName(fieldSelector),
    fieldSelector,
    labelSelector,
  });
  return decision.allowed;
}

function beforeCreation({ namespace }: CallTarget, revision: number, first: number): ApiError {
  const error = expired(
    `too old resource version: ${revision} (${first}): a permission in the namespace ` +
      `${namespace} does not extend to the time before that namespace was created`,
  );
  error.status.details = { causes: [{ reason: "OldestResourceVersion", message: `${first}` }] };
  return error;
}
