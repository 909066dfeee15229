/**
 * Narrows the hints for deleted pods; upstream's NodeResourcesFit accepts one on any node. If
 * only filters that read a single node rejected a pod, in its decision and in preemption, it can fit
 * only on a node that has changed since and has room. All changed nodes are checked, not only that
 * of the event, so the pod is skipped only if its attempt would fail.
 */

import type { Outcome, PreparedFilter } from "../decide/decide.ts";
import { EXTENDER } from "../extenders/request.ts";
import { CUSTOM_POLICY } from "../plugins/custom_policy.ts";
import { verdictOrdinal } from "../plugins/plugin.ts";
import { toleratesTaint } from "../plugins/tolerations.ts";
import type { Preemption } from "../preemption/preempt.ts";
import { type Demand, demandsOf, fewestVictims, fitOf } from "../preemption/room.ts";
import type { NodeRow, Taint } from "../rows/node_row.ts";
import type { NodeTable } from "../rows/node_table.ts";
import { meetsNodeDemand } from "../rows/selector.ts";
import type { QueuedPod } from "./queued_pod.ts";

const CORDON = { key: "node.kubernetes.io/unschedulable", value: "", effect: "NoSchedule" };

/** Equal pods share their filters. */
const knownDemands = new WeakMap<PreparedFilter, readonly Demand[]>();

/** @returns the room that a rejected pod waits for; null if other changes may help it, too */
export function awaitedRoom(
  { pod, profile }: QueuedPod,
  { decision, filtering }: Outcome,
  preemption: Preemption,
): readonly Demand[] | null {
  if (decision.kind !== "unschedulable" || preemption.isLocal !== true) return null;
  if (pod.group !== "" || pod.nominatedNode !== "") return null;
  const { plugins } = decision.diagnosis;
  // Their verdicts can depend on anything.
  if (plugins.has(EXTENDER) || plugins.has(CUSTOM_POLICY)) return null;
  for (const { run, mark } of filtering.filters) {
    if (run.local) continue;
    if (plugins.has(profile.filters[verdictOrdinal(mark) - 1].name)) return null;
  }
  const fit = fitOf(filtering);
  if (fit === undefined) return null;
  if (!knownDemands.has(fit)) knownDemands.set(fit, demandsOf(pod.template.spec, fit));
  return knownDemands.get(fit)!;
}

export class RoomHint {
  readonly #table: NodeTable;
  /** The table's generation at the last deletion. */
  #seen = 0;

  constructor(table: NodeTable) {
    this.#table = table;
  }

  /**
   * To be called for each deletion; all waiting pods must then be checked with the result.
   * @returns the rows that changed since the last one; null = too many to know
   */
  takeChanged(): readonly number[] | null {
    const rows: number[] = [];
    const isKnown = this.#table.eachChange(this.#seen, (row) => rows.push(row));
    this.#seen = this.#table.generation;
    return isKnown ? rows : null;
  }

  /** @returns false if the pod's attempt would fail, as only these rows have changed */
  mayHelp(entry: QueuedPod, rows: readonly number[]): boolean {
    const { awaitedRoom: demands, pod, profile, priority } = entry;
    if (!demands) return true;
    const table = this.#table;
    const mayEvict = table.lowestPriority < priority && profile.preemption &&
      pod.template.spec.mayPreempt;
    const below = mayEvict ? priority : -Infinity;
    for (const row of rows) {
      if (!hasRoom(table, row, demands, below)) continue;
      const node = table.nodes[row];
      if (node !== undefined && !isRuledOut(entry, node)) return true;
    }
    return false;
  }
}

function hasRoom(table: NodeTable, row: number, demands: readonly Demand[], below: number) {
  for (const demand of demands) {
    if (fewestVictims(table, row, demand, below) === Infinity) return false;
  }
  return true;
}

/** Asks only for plugins that have rejected the pod, because a profile can disable the others. */
function isRuledOut(
  { pod: { template: { spec } }, rejectedBy }: QueuedPod,
  node: NodeRow,
): boolean {
  const repels = (taint: Taint) =>
    (taint.effect === "NoSchedule" || taint.effect === "NoExecute") &&
    !toleratesTaint(spec.tolerations, taint);
  return (rejectedBy.has("NodeUnschedulable") && node.unschedulable && repels(CORDON)) ||
    (rejectedBy.has("TaintToleration") && node.taints.some(repels)) ||
    (rejectedBy.has("NodeAffinity") && !meetsNodeDemand(spec, node));
}
