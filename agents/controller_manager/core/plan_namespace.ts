/**
 * PURE. Deletes the contents of a terminating namespace, reports the remaining objects, and then
 * finalizes it, after a check against the API server itself.
 * Source: pkg/controller/namespace/deletion (v1.36), wording of conditions included.
 */
import { setCondition } from "../../api/conditions.ts";
import { namespaces, pods } from "../../api/resources.ts";
import { resourceName } from "../../client/informer_set.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import type { Action, Controller, PlanInput } from "../../runtime/controller.ts";
import { statusWrite } from "../../runtime/status_write.ts";
import type { StatusCondition } from "../../api/types.ts";
import { parseMillis } from "../../api/time.ts";

const FINALIZER = "kubernetes";
/**
 * Bounds of the delay until the next check: a tenth of the time since the deletion. A change of a
 * terminating object starts a check at once.
 */
const [CHECK_MILLIS, LONGEST_CHECK_MILLIS] = [1_000, 60_000];

/**
 * The row of run.ts.
 * @param all every stored resource; those that are namespaced and deletable are emptied.
 */
export function namespaceController(all: readonly Resource[]): Controller {
  const content = all.filter((resource) =>
    resource.namespaced && resource.verbs.includes("deletecollection") &&
    resource.verbs.includes("list") && resource.verbs.includes("watch") &&
    // The same objects as core events.
    resource.group !== "events.k8s.io"
  );
  return {
    name: "namespace-controller",
    workers: 10,
    watches: [
      { resource: namespaces, keysOf: (namespace) => [namespace.metadata.name!] },
      ...content.filter(isWatched).map((resource) => ({
        resource,
        settleMillis: 20,
        keysIn: namespaces,
        keysOf: (object: KubeObject) =>
          object.metadata.deletionTimestamp === undefined ? [] : [object.metadata.namespace!],
      })),
    ],
    plan: (key, input) => planNamespace(key, input, content),
  };
}

/** @param key the namespace's name. @param content the resources to empty. */
export function planNamespace(
  key: string,
  input: PlanInput,
  content: readonly Resource[],
): Action[] {
  const namespace = input.view.get(namespaces, { name: key });
  if (namespace === undefined || namespace.metadata.deletionTimestamp === undefined) return [];
  const finalizers: string[] = namespace.spec?.finalizers ?? [];
  if (!finalizers.includes(FINALIZER)) return [];
  const left = content
    .filter(isWatched)
    .map((resource) => ({ resource, objects: input.view.list(resource, key) }))
    .filter(({ objects }) => objects.length > 0);
  const status = statusOf(namespace, left, input);
  const report = statusWrite(namespaces, namespace, status);
  if (left.length > 0) {
    // Pods are deleted before the objects that protect them, such as NetworkPolicies.
    const first = left.filter(({ resource }) => resource === pods);
    const alive = (first.length > 0 ? first : left).filter(({ objects }) =>
      objects.some((object) => object.metadata.deletionTimestamp === undefined)
    );
    const waitedMillis = input.nowMillis - parseMillis(namespace.metadata.deletionTimestamp);
    const afterMillis = Math.min(
      Math.max(CHECK_MILLIS, Math.floor(waitedMillis / 10)),
      LONGEST_CHECK_MILLIS,
    );
    return [
      ...alive.map(({ resource }) => clear(resource, key)),
      ...report,
      { kind: "requeue", afterMillis },
    ];
  }
  // The status is written first and arrives as a change; the next write must be based on the stored
  // version.
  if (report.length > 0) return report;
  const unseen = content.filter((resource) => !isWatched(resource));
  return [...unseen.map((resource) => clear(resource, key)), {
    kind: "update",
    resource: namespaces,
    subresource: "finalize",
    object: {
      ...namespace,
      spec: {
        ...namespace.spec,
        finalizers: finalizers.filter((finalizer) => finalizer !== FINALIZER),
      },
    },
    guards: [{ kind: "empty", resources: content, namespace: key }],
  }];
}

/** Events are many and unimportant here: they are deleted without being read, at the end. */
function isWatched(resource: Resource): boolean {
  return resource.plural !== "events";
}

function clear(resource: Resource, namespace: string): Action {
  return { kind: "deleteCollection", resource, namespace };
}

interface Left {
  readonly resource: Resource;
  readonly objects: readonly KubeObject[];
}

function statusOf(namespace: KubeObject, left: readonly Left[], input: PlanInput): KubeObject {
  const wanted = [...settledVerdicts(), contentVerdict(input), ...remainderVerdicts(left)];
  const conditions = wanted.reduce<StatusCondition[]>(
    (known, next) => setCondition(known, next, input.nowMillis),
    namespace.status?.conditions ?? [],
  );
  return { ...namespace.status, phase: "Terminating", conditions };
}

/** The resources are a table here: finding and parsing them can't fail. */
function settledVerdicts(): StatusCondition[] {
  return [
    {
      type: "NamespaceDeletionDiscoveryFailure",
      status: "False",
      reason: "ResourcesDiscovered",
      message: "All resources successfully discovered",
    },
    {
      type: "NamespaceDeletionGroupVersionParsingFailure",
      status: "False",
      reason: "ParsedGroupVersions",
      message: "All legacy kube types successfully parsed",
    },
  ];
}

function contentVerdict(input: PlanInput): StatusCondition {
  const type = "NamespaceDeletionContentFailure";
  const failure = input.failure?.during === "deleteCollection" ? input.failure : undefined;
  if (failure === undefined) {
    const message = "All content successfully deleted, may be waiting on finalization";
    return { type, status: "False", reason: "ContentDeleted", message };
  }
  const message = `Failed to delete all resource types, 1 remaining: ${failure.message}`;
  return { type, status: "True", reason: "ContentDeletionFailed", message };
}

function remainderVerdicts(left: readonly Left[]): StatusCondition[] {
  const remaining = left
    .map(({ resource, objects }) =>
      `${resourceNameOf(resource)} has ${objects.length} resource instances`
    )
    .sort();
  const byFinalizer = new Map<string, number>();
  for (const { objects } of left) {
    for (const finalizer of objects.flatMap((object) => object.metadata.finalizers ?? [])) {
      byFinalizer.set(finalizer, (byFinalizer.get(finalizer) ?? 0) + 1);
    }
  }
  const finalizing = [...byFinalizer]
    .map(([name, count]) => `${name} in ${count} resource instances`)
    .sort();
  const content = remaining.length > 0;
  const finalizers = finalizing.length > 0;
  return [
    {
      type: "NamespaceContentRemaining",
      status: content ? "True" : "False",
      reason: content ? "SomeResourcesRemain" : "ContentRemoved",
      message: content
        ? `Some resources are remaining: ${remaining.join(", ")}`
        : "All content successfully removed",
    },
    {
      type: "NamespaceFinalizersRemaining",
      status: finalizers ? "True" : "False",
      reason: finalizers ? "SomeFinalizersRemain" : "ContentHasNoFinalizers",
      message: finalizers
        ? `Some content in the namespace has finalizers remaining: ${finalizing.join(", ")}`
        : "All content-preserving finalizers finished",
    },
  ];
}

/** As conditions name it: `pods.`, `deployments.apps`. */
function resourceNameOf(resource: Resource): string {
  return resource.group === "" ? `${resource.plural}.` : resourceName(resource);
}
