/**
 * Deletes pods that no kubelet will delete: on nodes that no longer exist or are out of service,
 * never bound, or ended long ago.
 * Source: pkg/controller/podgc (v1.36): every 20 s, 40 s of quarantine, 12,500 ended pods.
 */
import { isConditionTrue } from "../../api/conditions.ts";
import { nodes, pods } from "../../api/resources.ts";
import type { Action, Controller, PlanInput, View, Write } from "../../runtime/controller.ts";
import { statusWrite } from "../../runtime/status_write.ts";
import type { Node, Pod } from "../../api/types.ts";
import { isTerminal } from "../pod_state.ts";
import { BY_NODE, nodeIndex } from "./plan_node_lifecycle.ts";
import { withDisruption } from "./plan_taint_eviction.ts";

const POLL_MILLIS = 20_000;
const QUARANTINE_MILLIS = 40_000;
const ENDED_LIMIT = 12_500;
/** One key for the whole cluster. */
const KEY = "all";
/**
 * Taint by which an administrator marks a node as permanently shut down, so that its volumes can be
 * detached.
 */
const OUT_OF_SERVICE = "node.kubernetes.io/out-of-service";

/**
 * The row of run.ts.
 * @param endedLimit ended pods that may stay; 0 = all.
 */
export function podGarbageCollector(endedLimit = ENDED_LIMIT): Controller {
  const missing = new Map<string, number>();
  let isStarted = false;
  return {
    name: "pod-garbage-collector-controller",
    workers: 1,
    watches: [
      // The first node or pod starts the rounds. Later nodes only start or end a quarantine.
      {
        resource: nodes,
        keysOf({ metadata: { name = "" } }, view) {
          const isAbandoned = view.get(nodes, { name }) === undefined &&
            view.byIndex(pods, { index: BY_NODE, value: name }).length > 0;
          const isNeeded = !isStarted || isAbandoned || missing.has(name);
          isStarted = true;
          return isNeeded ? [KEY] : [];
        },
        ignoreUpdate: () => true,
      },
      {
        resource: pods,
        keysOf: () => [KEY],
        settleMillis: POLL_MILLIS,
        indexes: { [BY_NODE]: nodeIndex },
      },
    ],
    plan: (_key, input) => planPodGc(input, missing, endedLimit),
  };
}

/** @param missing when each vanished node was first missed, by name; the plan alone writes it. */
export function planPodGc(
  input: PlanInput,
  missing: Map<string, number>,
  endedLimit = ENDED_LIMIT,
): Action[] {
  const all = input.view.list<Pod>(pods);
  const orphans = new Set(orphaned(all, input, missing));
  const doomed = new Set<Pod>([
    ...(endedLimit > 0 ? oldestEnded(all, endedLimit) : []),
    ...all.filter((pod) => isStuck(pod, input.view)),
    ...orphans,
  ]);
  const marks: Write[] = [];
  const deletes: Write[] = [];
  for (const pod of doomed) {
    const guards = orphans.has(pod) && !isTerminal(pod)
      ? [{ kind: "noneNamed", resource: nodes, place: { name: pod.spec.nodeName! } } as const]
      : [];
    if (!isTerminal(pod)) {
      const status = failedStatus(pod, input.nowMillis, orphans.has(pod));
      marks.push(...statusWrite(pods, pod, status, { guards }));
    }
    deletes.push({
      kind: "delete",
      resource: pods,
      object: pod,
      options: { gracePeriodSeconds: 0, preconditions: { uid: pod.metadata.uid! } },
      guards,
    });
  }
  const batches = [marks, deletes]
    .filter((writes) => writes.length > 0)
    .map((writes): Action => ({ kind: "batch", writes, slowStart: false }));
  return [...batches, { kind: "requeue", afterMillis: POLL_MILLIS }];
}

/** On its way out, with no kubelet that would see it off. */
function isStuck({ metadata, spec }: Pod, view: View): boolean {
  if (metadata.deletionTimestamp === undefined) return false;
  if (!spec.nodeName) return true;
  const node = view.get<Node>(nodes, { name: spec.nodeName });
  return node !== undefined && !isConditionTrue(node.status?.conditions, "Ready") &&
    (node.spec?.taints?.some(({ key }) => key === OUT_OF_SERVICE) ?? false);
}

/** Evicted pods are deleted first: their replacements are more informative. */
function oldestEnded(all: readonly Pod[], limit: number): Pod[] {
  const ended = all.filter((pod) =>
    isTerminal(pod) && pod.metadata.deletionTimestamp === undefined
  );
  if (ended.length <= limit) return [];
  const isEvicted = ({ status }: Pod) => status?.phase === "Failed" && status.reason === "Evicted";
  // The server writes all times alike, so they need no parsing.
  const order = (left = "", right = "") => left < right ? -1 : left > right ? 1 : 0;
  return ended
    .sort((left, right) =>
      Number(isEvicted(right)) - Number(isEvicted(left)) ||
      order(left.metadata.creationTimestamp, right.metadata.creationTimestamp) ||
      order(left.metadata.name, right.metadata.name)
    )
    .slice(0, ended.length - limit);
}

/** Pods of nodes that have been missing for as long as the quarantine lasts. */
function orphaned(
  all: readonly Pod[],
  input: PlanInput,
  missing: Map<string, number>,
): Pod[] {
  const { nowMillis, view } = input;
  const named = new Set(all.map((pod) => pod.spec.nodeName ?? ""));
  for (const name of missing.keys()) if (!named.has(name)) missing.delete(name);
  const lost = new Set<string>();
  for (const name of named) {
    if (name === "") continue;
    if (view.get(nodes, { name }) !== undefined) {
      missing.delete(name);
      continue;
    }
    const since = missing.get(name) ?? nowMillis;
    missing.set(name, since);
    if (nowMillis - since >= QUARANTINE_MILLIS) lost.add(name);
  }
  return lost.size === 0 ? [] : all.filter((pod) => lost.has(pod.spec.nodeName ?? ""));
}

function failedStatus(pod: Pod, nowMillis: number, isOrphan: boolean): Pod["status"] {
  const status = isOrphan
    ? withDisruption(pod, nowMillis, {
      reason: "DeletionByPodGC",
      message: "PodGC: node no longer exists",
    })
    : pod.status;
  return { ...status, phase: "Failed" };
}
