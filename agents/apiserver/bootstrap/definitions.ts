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
import { follow } from "../follow.ts";
import { copyJson, equalJson } from "../../api/json_values.ts";
import { storagePrefix } from "../registry.ts";
import type { WriteDependencies } from "../dependencies.ts";
import { waitFresh } from "../storage/store_errors.ts";
import { cacheOf, prefixOf } from "../cache/lookup.ts";
import { deleteOwn, updateOwn } from "../verbs/own_writes.ts";
import { planStatus } from "../custom/plan_definition.ts";

/** Interval of checks for objects that wait for finalizers. */
const CHECK_MILLIS = 1_000;

type Definition = CustomResourceDefinition;

/** Reconciles all CustomResourceDefinitions until the caches close. */
export function followDefinitions(deps: WriteDependencies): void {
  follow(deps, { resource: customResourceDefinitions }, () => applyDefinitions(deps));
}

/** Reconciles all definitions once. */
export async function applyDefinitions(deps: WriteDependencies): Promise<void> {
  const cache = cacheOf(deps.watchCache, customResourceDefinitions);
  const names = cache.readable({ keyPrefix: prefixOf(customResourceDefinitions) })
    .map(({ metadata }) => metadata.name!);
  for (const name of names) {
    try {
      await settle(deps, name);
    } catch (error) {
      // Another writer was faster, or the store is away; the next round is due with its event.
      const level = error instanceof ApiError ? "debug" : "error";
      deps.log(level, "failed to update the status of a CustomResourceDefinition; trying again", {
        name,
        error: String(error),
      });
    }
  }
}

async function settle(deps: WriteDependencies, name: string): Promise<void> {
  const cache = cacheOf(deps.watchCache, customResourceDefinitions);
  const all = cache.readable({ keyPrefix: prefixOf(customResourceDefinitions) }) as Definition[];
  const definition = all.find(({ metadata }) => metadata.name === name);
  if (definition === undefined) return;
  if (definition.metadata.deletionTimestamp !== undefined) return await empty(deps, definition);
  const { group } = definition.spec!;
  const others = all.filter((other) => other !== definition && other.spec?.group === group);
  const status = planStatus(definition, others, deps.nowMillis);
  if (status !== null) await writeStatus(deps, definition, status);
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

/** Deletes the custom resources of a definition, then removes its finalizer. */
async function empty(deps: WriteDependencies, definition: Definition): Promise<void> {
  const { finalizers = [] } = definition.metadata;
  if (!finalizers.includes(CLEANUP_FINALIZER)) return;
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
  await waitFresh(deps.watchCache);
  if (row !== undefined && cache.size > 0) {
    deps.clock.after(CHECK_MILLIS, () => void applyDefinitions(deps));
    return;
  }
  const current = cacheOf(deps.watchCache, customResourceDefinitions)
    .get(prefixOf(customResourceDefinitions) + definition.metadata.name!)?.object;
  if (current === undefined) return;
  const draft = copyJson(current);
  draft.metadata.finalizers = finalizers.filter((one) => one !== CLEANUP_FINALIZER);
  await updateOwn(deps, targetOf(definition, ""), draft);
  // These watchers receive no further events.
  cache.closeWatchers();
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
