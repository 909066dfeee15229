/**
 * Reconciles CRDs: accepts their names, establishes them, and removes the objects of deleted ones.
 * Several servers can do this concurrently, because every write is conditional on its version.
 * Source: apiextensions-apiserver's controllers (v1.36).
 */
import { setCondition } from "../../api/conditions.ts";
import {
  CLEANUP_FINALIZER,
  type CustomResourceDefinition,
} from "../../api/kinds/extensions/custom_resource_definition.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { customResourceDefinitions } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import { APISERVER } from "../auth/authorize.ts";
import { follow, rounds } from "../follow.ts";
import { copyJson, equalJson } from "../../api/json_values.ts";
import { storagePrefix } from "../registry.ts";
import type { WriteDependencies } from "../dependencies.ts";
import { waitFresh } from "../storage/store_errors.ts";
import { cacheOf, prefixOf } from "../cache/lookup.ts";
import { deleteOwn, updateOwn } from "../verbs/own_writes.ts";
import { planStatus } from "../custom/plan_definition.ts";

/** Interval of checks for objects that wait for finalizers, and of retries. */
const CHECK_MILLIS = 1_000;

type Definition = CustomResourceDefinition;

/** Reconciles all CustomResourceDefinitions until the caches close. */
export function followDefinitions(deps: WriteDependencies): void {
  let isChanged = false;
  let unfinished: readonly string[] = [];
  let cancelCheck = () => {};
  const round = rounds(deps, "failed to reconcile CustomResourceDefinitions", async () => {
    cancelCheck();
    const names = isChanged ? undefined : unfinished;
    isChanged = false;
    unfinished = await applyDefinitions(deps, names);
    if (unfinished.length === 0 || deps.watchCache.isClosed) return;
    // One timer for all definitions.
    cancelCheck = deps.clock.after(CHECK_MILLIS, round);
  });
  follow(deps, { resource: customResourceDefinitions }, () => {
    isChanged = true;
    round();
  });
}

/**
 * Reconciles definitions once.
 * @param names absent = all
 * @returns the names of those that have to be checked again
 */
export async function applyDefinitions(
  deps: WriteDependencies,
  names: readonly string[] = allDefinitions(deps).map(({ metadata }) => metadata.name!),
): Promise<string[]> {
  const unfinished: string[] = [];
  for (const name of names) {
    try {
      if (!await settle(deps, name)) unfinished.push(name);
    } catch (error) {
      // Another writer was faster, or the store is unavailable.
      const isTransient = error instanceof ApiError;
      if (isTransient) unfinished.push(name);
      const message = "failed to update the status of a CustomResourceDefinition; trying again";
      deps.log(isTransient ? "debug" : "error", message, { name, error: String(error) });
    }
  }
  return unfinished;
}

function allDefinitions(deps: WriteDependencies): Definition[] {
  return cacheOf(deps.watchCache, customResourceDefinitions)
    .readable({ keyPrefix: prefixOf(customResourceDefinitions) }) as Definition[];
}

function currentDefinition(deps: WriteDependencies, name: string): Definition | undefined {
  const stored = cacheOf(deps.watchCache, customResourceDefinitions)
    .get(prefixOf(customResourceDefinitions) + name);
  return stored === undefined || stored.isUnreadable ? undefined : stored.shared as Definition;
}

/** @returns false if the definition waits for its objects */
async function settle(deps: WriteDependencies, name: string): Promise<boolean> {
  const definition = currentDefinition(deps, name);
  if (definition === undefined) return true;
  if (definition.metadata.deletionTimestamp !== undefined) return await empty(deps, definition);
  const { group } = definition.spec!;
  const others = allDefinitions(deps)
    .filter(({ metadata, spec }) => metadata.name !== name && spec?.group === group);
  const status = planStatus(definition, others, deps.nowMillis);
  if (status !== null) await writeStatus(deps, definition, status);
  return true;
}

async function writeStatus(
  deps: WriteDependencies,
  definition: Definition,
  status: Definition["status"],
): Promise<void> {
  const draft = { ...copyJson(definition), status: copyJson(status) } as KubeObject;
  await updateOwn(deps, targetOf(definition, "status"), draft);
}

function targetOf(definition: Definition, subresource: string) {
  const name = definition.metadata.name!;
  const resource = customResourceDefinitions;
  return { resource, subresource, namespace: "", name, user: APISERVER };
}

async function reportTerminating(
  deps: WriteDependencies,
  definition: Definition,
  verdict: { readonly status: "True" | "False"; readonly reason: string; readonly message: string },
): Promise<void> {
  const known = definition.status?.conditions;
  const conditions = setCondition(known, { type: "Terminating", ...verdict }, deps.nowMillis);
  if (equalJson(conditions, known)) return;
  await writeStatus(deps, definition, { ...definition.status!, conditions });
}

/**
 * Deletes the custom resources of a definition, then removes its finalizer.
 * @returns false if objects remain
 */
async function empty(deps: WriteDependencies, definition: Definition): Promise<boolean> {
  const { finalizers = [] } = definition.metadata;
  if (!finalizers.includes(CLEANUP_FINALIZER)) return true;
  await reportTerminating(deps, definition, {
    status: "True",
    reason: "InstanceDeletionInProgress",
    message: "CustomResource deletion is in progress",
  });
  const { group, names } = definition.spec!;
  const prefix = storagePrefix({ group, plural: names.plural });
  const cache = deps.watchCache.cache(prefix);
  const row = deps.served.custom.find((one) => one.group === group && one.plural === names.plural);
  if (row !== undefined) await deleteAll(deps, row, prefix);
  // Waiting for finalizers needs no request to the store.
  if (row !== undefined && cache.size > 0) return false;
  await waitFresh(deps.watchCache);
  if (row !== undefined && cache.size > 0) return false;
  const current = cacheOf(deps.watchCache, customResourceDefinitions)
    .get(prefixOf(customResourceDefinitions) + definition.metadata.name!)?.object;
  if (current === undefined) return true;
  const draft = copyJson(current);
  draft.metadata.finalizers = finalizers.filter((one) => one !== CLEANUP_FINALIZER);
  await updateOwn(deps, targetOf(definition, ""), draft);
  // These watchers receive no further events.
  cache.closeWatchers();
  return true;
}

async function deleteAll(
  deps: WriteDependencies,
  resource: Resource,
  prefix: string,
): Promise<void> {
  for (const { object } of deps.watchCache.cache(prefix).select({ keyPrefix: prefix })) {
    const { name = "", namespace = "", deletionTimestamp } = object.metadata;
    if (deletionTimestamp !== undefined) continue;
    const target = { resource, subresource: "", namespace, name, user: APISERVER };
    try {
      await deleteOwn(deps, target);
    } catch (error) {
      if (!(error instanceof ApiError) || error.status.code !== 404) throw error;
    }
  }
}
