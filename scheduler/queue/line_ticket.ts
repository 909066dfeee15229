/**
 * Finds the line of a rejected pod: the pods whose attempts fail whenever its own does. They are
 * equal in everything that the rejecting filters read. The pods of different Jobs or of one
 * StatefulSet differ in labels and volumes, but mostly share a line.
 */

import type { Diagnosis, Outcome } from "../decide/decide.ts";
import { EXTENDER } from "../extenders/request.ts";
import { CUSTOM_POLICY } from "../plugins/custom_policy.ts";
import { REPELLED } from "../plugins/inter_pod_affinity.ts";
import { verdictOrdinal } from "../plugins/plugin.ts";
import { leavingFor, type Preemption } from "../preemption/preempt.ts";
import type { NodeTable } from "../rows/node_table.ts";
import type { PodSpecRow, PodTemplate } from "../rows/pod_row.ts";
import { matchesLabels } from "../rows/selector.ts";
import type { LineTicket, QueuedPod } from "./queued_pod.ts";

export const FIT = "NodeResourcesFit";

/** Values of `LineTicket.detail`; each includes the previous ones. */
const [SHAPE, VOLUMES, TEMPLATE] = [0, 1, 2];

/** Filters that read only the shape of a pod, and one node. */
export const OF_ONE_NODE: ReadonlySet<string> = new Set([
  ...[FIT, "GpuShare", "NodeAffinity", "NodeDeclaredFeatures", "NodeName", "NodePorts"],
  ...["NodeUnschedulable", "TaintToleration"],
]);
const OF_VOLUMES: ReadonlySet<string> = new Set([
  ...["NodeVolumeLimits", "VolumeBinding", "VolumeRestrictions", "VolumeZone"],
]);

const NO_SHAPES: ReadonlyMap<string, string> = new Map();
const shapes = new WeakMap<PodTemplate, string>();

/**
 * @param nodeName the node that the pod is nominated for from now on, "" = none
 * @returns null if the attempt says nothing about other pods
 */
export function ticketOf(
  entry: QueuedPod,
  attempt: { outcome: Outcome; preemption: Preemption; nodeName: string; message: string },
  table: NodeTable,
): LineTicket | null {
  const { outcome, preemption: { isLocal = false, trials, victims }, nodeName, message } = attempt;
  const { pod } = entry;
  if (outcome.decision.kind !== "unschedulable" || pod.group !== "") return null;
  const { diagnosis } = outcome.decision;
  // An extender gets the whole pod, with its name.
  if (diagnosis.plugins.has(EXTENDER)) return null;
  const needsRoom = readsOneNode(entry, outcome, diagnosis);
  const own = ownShapes(entry, outcome, diagnosis, trials);
  const detail = Math.max(
    entry.line?.detail ?? SHAPE,
    detailOf(pod.template.spec, diagnosis, own),
    trials === undefined ? SHAPE : detailOf(pod.template.spec, trials, own),
  );
  if (nodeName === "") {
    if (pod.nominatedNode !== "" || (!isLocal && trials === undefined)) return null;
    const key = keyOf("single", entry, detail) + [...own.values()].join();
    return { kind: "single", key, detail, needsRoom: needsRoom && isLocal, size: 1, message };
  }
  const hasVictims = victims.length > 0 || leavingFor(pod, table).length > 0;
  if (!hasVictims || !needsRoom || !diagnosis.plugins.has(FIT)) return null;
  const key = keyOf("nominated", entry, detail) + [...own.values()].join();
  return { kind: "nominated", key, detail, needsRoom, size: 1, message: "" };
}

/**
 * The number of equal pods that fit does not depend on their order if each filter reads one node.
 *
 * @param tried the pods of a gang that has no pod on a node and no topology, and has failed
 * @param size its minCount
 */
export function ticketOfGang(
  tried: readonly { entry: QueuedPod; rejectedBy: ReadonlySet<string>; message: string }[],
  size: number,
  table: NodeTable,
): LineTicket | null {
  const { entry: last, message } = tried.at(-1)!;
  if (table.lowestPriority < last.priority || tried.length < size) return null;
  const shape = shapeOf(last.pod.template);
  const isPlain = tried.every(({ entry: { pod }, rejectedBy }) =>
    pod.nominatedNode === "" && shapeOf(pod.template) === shape &&
    rejectedBy.isSubsetOf(OF_ONE_NODE)
  );
  if (!isPlain || table.nodeCount === 0) return null;
  const key = keyOf(`gang of ${size}`, last, SHAPE);
  return { kind: "gang", key, detail: SHAPE, needsRoom: true, size, message };
}

/** True if the verdict of each rejecting filter changes for a node only with that node. */
function readsOneNode({ profile }: QueuedPod, { filtering }: Outcome, { plugins }: Diagnosis) {
  if (filtering.rejection !== "" || plugins.has(CUSTOM_POLICY)) return false;
  return filtering.filters.every(({ run, mark }) =>
    run.local || !plugins.has(profile.filters[verdictOrdinal(mark) - 1].name)
  );
}

/** @returns what rejecting filters have read of the pod, by plugin, if they state it themselves */
function ownShapes(
  { profile }: QueuedPod,
  { filtering }: Outcome,
  { plugins }: Diagnosis,
  trials?: Diagnosis,
): ReadonlyMap<string, string> {
  let own = NO_SHAPES;
  for (const { run, mark } of filtering.filters) {
    const shape = run.shape?.();
    if (!shape) continue;
    const { name } = profile.filters[verdictOrdinal(mark) - 1];
    if (plugins.has(name) || trials?.plugins.has(name)) own = new Map(own).set(name, shape);
  }
  return own;
}

function detailOf(
  { spread }: PodSpecRow,
  { plugins, reasons }: Diagnosis,
  own: ReadonlyMap<string, string>,
): number {
  let detail = SHAPE;
  for (const name of plugins) {
    // The terms of other pods, and the selectors of default constraints, can read any label.
    const isOfShape = OF_ONE_NODE.has(name) || own.has(name) ||
      (name === "PodTopologySpread" && spread.length > 0) ||
      (name === "InterPodAffinity" && !reasons.has(REPELLED));
    if (OF_VOLUMES.has(name)) detail = VOLUMES;
    else if (!isOfShape) return TEMPLATE;
  }
  return detail;
}

function keyOf(kind: string, { pod: { template }, profile }: QueuedPod, detail: number): string {
  const start = `${kind}/${profile.schedulerName}/`;
  if (detail === TEMPLATE) return start + template.id;
  const volumes = detail === VOLUMES ? JSON.stringify(template.spec.volumes) : "";
  return start + shapeOf(template) + volumes;
}

/** @returns what the filters read of a pod, without volumes, devices and most of its labels */
export function shapeOf(template: PodTemplate): string {
  let shape = shapes.get(template);
  if (shape !== undefined) return shape;
  const { spec } = template;
  const spread = spec.spread.filter((it) => it.whenUnsatisfiable === "DoNotSchedule");
  const terms = [...spread, ...spec.requiredAffinity, ...spec.requiredAntiAffinity];
  const selectsItself = terms.map(({ selector }) => matchesLabels(selector, spec.labels));
  shape = JSON.stringify([
    [spec.priority, spec.mayPreempt, spec.requests, spec.gpu, spec.hostPorts],
    [spec.requiredNode, spec.nodeSelector, spec.requiredNodeTerms, spec.groupDomain],
    [spec.tolerations, spec.requiredFeatures],
    terms.length > 0 &&
    [spec.namespace, spread, spec.requiredAffinity, spec.requiredAntiAffinity, selectsItself],
  ]);
  shapes.set(template, shape);
  return shape;
}
