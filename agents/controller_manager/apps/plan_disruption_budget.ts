/**
 * Computes the status of PodDisruptionBudgets: the number of allowed disruptions. Evictions depend
 * on it, so it is zero if it can't be computed.
 * Source: pkg/controller/disruption (v1.36).
 */
import { setCondition } from "../../api/conditions.ts";
import { resolveShare } from "../../api/intstr.ts";
import { semanticEqual } from "../../api/json_values.ts";
import {
  deployments,
  disruptionBudgets,
  pods,
  replicaSets,
  replicationControllers,
  statefulSets,
} from "../../api/resources.ts";
import type { KubeObject, OwnerReference } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { parseMillis } from "../../api/time.ts";
import { equalJson } from "../../api/json_values.ts";
import type { Pod, PodDisruptionBudget } from "../../api/types.ts";
import { objectKey, parseObjectKey } from "../../client/lister.ts";
import type { Action, Controller, PlanInput, View, Watch } from "../../runtime/controller.ts";
import { statusWrite } from "../../runtime/status_write.ts";
import { BY_CONTROLLER, controllerIndex, controllerOf } from "../ownership.ts";
import { isReady } from "../pod_state.ts";
import { budgetsOf, budgetsOfController, podsOf } from "./budget_selection.ts";

/** An eviction that was allowed counts as under way for this long. */
const DELETION_TIMEOUT_MILLIS = 120_000;

/** Supported controllers of pods, by group and kind. */
const SCALED: Readonly<Record<string, Resource>> = {
  "apps ReplicaSet": replicaSets,
  "apps StatefulSet": statefulSets,
  " ReplicationController": replicationControllers,
};

/** The row of run.ts. */
export const disruptionController: Controller = {
  name: "controllermanager",
  workers: 1,
  watches: [
    { resource: disruptionBudgets, keysOf: (budget) => [objectKey(budget)] },
    {
      resource: pods,
      keysOf: (pod, view) => budgetsOf(pod, view).map(objectKey),
      keysIn: disruptionBudgets,
      ignoreUpdate: isSameHealth,
      indexes: { [BY_CONTROLLER]: controllerIndex },
    },
    ...[replicaSets, statefulSets, replicationControllers, deployments].map((resource): Watch => ({
      resource,
      keysOf: budgetsOfController,
      keysIn: disruptionBudgets,
      ignoreUpdate: isSameScale,
      indexes: { [BY_CONTROLLER]: controllerIndex },
    })),
  ],
  plan: planDisruptionBudget,
};

export function planDisruptionBudget(key: string, { view, nowMillis }: PlanInput): Action[] {
  const budget = view.get<PodDisruptionBudget>(disruptionBudgets, parseObjectKey(key));
  if (budget === undefined) return [];
  const selected = podsOf(budget, view);
  const expected = expectedPods(budget, selected, view);
  if (expected.kind === "problem") return failSafe(budget, expected.message, nowMillis);
  const { disruptedPods, stuck, recheckMillis } = disruptedNow(budget, selected, nowMillis);
  const currentHealthy =
    selected.filter((pod) =>
      pod.metadata.deletionTimestamp === undefined && isReady(pod) &&
      disruptedPods[pod.metadata.name!] === undefined
    ).length;
  const { expectedPods: count, desiredHealthy } = expected;
  const disruptionsAllowed = count > 0 ? Math.max(0, currentHealthy - desiredHealthy) : 0;
  const allows = disruptionsAllowed > 0;
  const observedGeneration = budget.metadata.generation;
  const update = statusWrite(disruptionBudgets, budget, {
    currentHealthy,
    desiredHealthy,
    expectedPods: count,
    disruptionsAllowed,
    ...(Object.keys(disruptedPods).length > 0 && { disruptedPods }),
    observedGeneration,
    conditions: setCondition(budget.status?.conditions, {
      type: "DisruptionAllowed",
      status: allows ? "True" : "False",
      reason: allows ? "SufficientPods" : "InsufficientPods",
      message: "",
      observedGeneration,
    }, nowMillis),
  });
  // Recorded only with a change of the status; otherwise each plan would write Events.
  const notes = update.length === 0
    ? []
    : [...notesOf(budget, selected, expected.unmanaged), ...overlapsOf(budget, selected, view)];
  const again: Action[] = recheckMillis === undefined
    ? []
    : [{ kind: "requeue", afterMillis: recheckMillis }];
  return [...notes, ...stuck, ...update, ...again];
}

type Expected =
  | {
    readonly kind: "count";
    readonly expectedPods: number;
    readonly desiredHealthy: number;
    /** True if pods without a controller prevent a correct count. */
    readonly unmanaged: boolean;
  }
  | { readonly kind: "problem"; readonly message: string };

function expectedPods(budget: PodDisruptionBudget, selected: readonly Pod[], view: View): Expected {
  const { minAvailable, maxUnavailable } = budget.spec;
  if (maxUnavailable === undefined && typeof minAvailable === "number") {
    const kind = "count" as const;
    const expectedPods = selected.length;
    return { kind, expectedPods, desiredHealthy: minAvailable, unmanaged: false };
  }
  const scale = expectedScale(selected, view);
  if (scale.kind === "problem") return scale;
  const { total, unmanaged } = scale;
  const share = resolveShare(maxUnavailable ?? minAvailable ?? 0, { total, round: "up" });
  if (share === null) {
    const message = `invalid value for IntOrString: ${maxUnavailable ?? minAvailable}`;
    return { kind: "problem", message };
  }
  const desiredHealthy = maxUnavailable === undefined ? share : Math.max(0, total - share);
  return { kind: "count", expectedPods: total, desiredHealthy, unmanaged };
}

type Scale =
  | { readonly kind: "scale"; readonly total: number; readonly unmanaged: boolean }
  | { readonly kind: "problem"; readonly message: string };

/** Sum of the desired replicas of the pods' controllers. */
function expectedScale(selected: readonly Pod[], view: View): Scale {
  const byController = new Map<string, number>();
  let unmanaged = false;
  let last: OwnerReference | undefined;
  for (const pod of selected) {
    const owner = controllerOf(pod);
    if (owner === undefined) {
      unmanaged = true;
      continue;
    }
    if (equalJson(owner, last)) continue;
    last = owner;
    const found = scaleOf(owner, pod.metadata.namespace!, view);
    if (typeof found === "string") return { kind: "problem", message: found };
    if (found === undefined) {
      const message = `found no controllers for pod "${pod.metadata.name}"`;
      return { kind: "problem", message };
    }
    byController.set(found.uid, found.replicas);
  }
  const total = [...byController.values()].reduce((sum, replicas) => sum + replicas, 0);
  return { kind: "scale", total, unmanaged };
}

interface ControllerScale {
  readonly uid: string;
  readonly replicas: number;
}

/** @returns undefined if the controller was deleted, a message if its kind has no scale. */
function scaleOf(
  owner: OwnerReference,
  namespace: string,
  view: View,
): ControllerScale | string | undefined {
  const group = owner.apiVersion.includes("/") ? owner.apiVersion.split("/")[0] : "";
  const resource = SCALED[`${group} ${owner.kind}`];
  if (resource === undefined) {
    return `${owner.kind} ${owner.name} does not implement the scale subresource`;
  }
  const found = view.get<KubeObject>(resource, { namespace, name: owner.name });
  if (found === undefined || found.metadata.uid !== owner.uid) return undefined;
  const above = resource === replicaSets ? controllerOf(found) : undefined;
  if (above?.kind !== "Deployment") return toScale(found);
  const deployment = view.get<KubeObject>(deployments, { namespace, name: above.name });
  return deployment?.metadata.uid === above.uid ? toScale(deployment) : undefined;
}

function toScale({ metadata, spec }: KubeObject): ControllerScale {
  return { uid: metadata.uid!, replicas: spec.replicas ?? 1 };
}

interface Disrupted {
  /** Pods whose eviction was allowed and that are not on their way out yet, with its time. */
  readonly disruptedPods: Record<string, string>;
  /** Events about evicted pods that were not deleted in time. */
  readonly stuck: Action[];
  readonly recheckMillis?: number;
}

function disruptedNow(
  budget: PodDisruptionBudget,
  selected: readonly Pod[],
  nowMillis: number,
): Disrupted {
  const disruptedPods: Record<string, string> = {};
  const stuck: Action[] = [];
  let recheckMillis: number | undefined;
  for (const pod of selected) {
    const since = budget.status?.disruptedPods?.[pod.metadata.name!];
    if (since === undefined || pod.metadata.deletionTimestamp !== undefined) continue;
    const leftMillis = parseMillis(since) + DELETION_TIMEOUT_MILLIS - nowMillis;
    if (leftMillis > 0) {
      disruptedPods[pod.metadata.name!] = since;
      recheckMillis = Math.min(recheckMillis ?? Infinity, leftMillis);
      continue;
    }
    const { namespace, name } = budget.metadata;
    const message = `Pod was expected by PDB ${namespace}/${name} to be deleted but it wasn't`;
    stuck.push({ kind: "event", about: pod, type: "Warning", reason: "NotDeleted", message });
  }
  return { disruptedPods, stuck, ...(recheckMillis !== undefined && { recheckMillis }) };
}

const UNMANAGED = "pods without a controller are selected and can't be counted; " +
  "set spec.minAvailable to a number to include them";

function notesOf(
  budget: PodDisruptionBudget,
  selected: readonly Pod[],
  unmanaged: boolean,
): Action[] {
  const note = (type: "Normal" | "Warning", reason: string, message: string): Action => ({
    kind: "event",
    about: budget,
    type,
    reason,
    message,
  });
  return [
    ...(selected.length === 0 ? [note("Normal", "NoPods", "No matching pods found")] : []),
    ...(unmanaged ? [note("Warning", "UnmanagedPods", UNMANAGED)] : []),
  ];
}

/** Limits the Events of one change of a large budget. */
const MAX_OVERLAP_EVENTS = 10;

/** Warnings about pods that another budget selects too: the API server rejects their eviction. */
function overlapsOf(budget: PodDisruptionBudget, selected: readonly Pod[], view: View): Action[] {
  const { name } = budget.metadata;
  const events: Action[] = [];
  for (const pod of selected) {
    const names = budgetsOf(pod, view).map((it) => it.metadata.name).filter((it) => it !== name);
    if (names.length === 0) continue;
    const message =
      `Pod matches multiple PodDisruptionBudgets (${[name, ...names].sort().join(", ")}) ` +
      "and can't be evicted; change their selectors so that only one matches";
    const reason = "MultiplePodDisruptionBudgets";
    events.push({ kind: "event", about: pod, type: "Warning", reason, message });
    if (events.length === MAX_OVERLAP_EVENTS) break;
  }
  return events;
}

/** Allows no eviction until the count is known again. */
function failSafe(budget: PodDisruptionBudget, message: string, nowMillis: number): Action[] {
  const status = budget.status ?? {};
  const update = statusWrite(disruptionBudgets, budget, {
    ...status,
    disruptionsAllowed: 0,
    conditions: setCondition(status.conditions, {
      type: "DisruptionAllowed",
      status: "False",
      reason: "SyncFailed",
      message,
      observedGeneration: status.observedGeneration,
    }, nowMillis),
  });
  if (update.length === 0) return [];
  return [{
    kind: "event",
    about: budget,
    type: "Warning",
    reason: "CalculateExpectedPodCountFailed",
    message: `Failed to calculate the number of expected pods: ${message}`,
  }, ...update];
}

function isSameScale(object: KubeObject, old: KubeObject): boolean {
  return object.spec.replicas === old.spec.replicas &&
    controllerOf(object)?.uid === controllerOf(old)?.uid;
}

/** Most updates of pods change nothing that a budget counts. */
function isSameHealth(pod: KubeObject, old: KubeObject): boolean {
  return isReady(pod as Pod) === isReady(old as Pod) &&
    pod.metadata.deletionTimestamp === old.metadata.deletionTimestamp &&
    semanticEqual(pod.metadata.labels, old.metadata.labels) &&
    semanticEqual(pod.metadata.ownerReferences, old.metadata.ownerReferences);
}
