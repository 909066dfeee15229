/** Rules out the events of nodes that a pod can't use. Upstream's hints retry the pod after them. */
import { toleratesTaint } from "../plugins/tolerations.ts";
import type { ClusterEvent } from "../rows/cluster_event.ts";
import type { NodeRow } from "../rows/node_row.ts";
import type { NodeTable } from "../rows/node_table.ts";
import type { PodRow } from "../rows/pod_row.ts";
import { meetsNodeDemand } from "../rows/selector.ts";

const CORDON = { key: "node.kubernetes.io/unschedulable", value: "", effect: "NoSchedule" };
/** Filters whose result for one node depends on no other node. */
const LOCAL = new Set(
  ["NodeResourcesFit", "NodePorts", "NodeAffinity", "TaintToleration", "NodeUnschedulable"],
);

/** True if the event can't give the pod a node that this plugin has rejected. */
export function isIrrelevant(
  plugin: string,
  { template: { spec }, group }: PodRow,
  event: ClusterEvent,
  table: NodeTable,
): boolean {
  if (group !== "") return false;
  const isSelected = (node: NodeRow | null) => node !== null && meetsNodeDemand(spec, node);
  if (event.resource === "node" && plugin === "PodTopologySpread") {
    return !isSelected(event.before) && !isSelected(event.after) &&
      spec.spread.every(({ nodeAffinityPolicy }) => nodeAffinityPolicy === "Honor");
  }
  if (!LOCAL.has(plugin)) return false;
  const isUsable = (node: NodeRow | null) =>
    isSelected(node) && (!node!.unschedulable || toleratesTaint(spec.tolerations, CORDON));
  if (event.resource === "node") return !isUsable(event.after);
  if (event.resource !== "pod" || event.nodeName === undefined) return false;
  return !isUsable(table.nodes[table.rowOf(event.nodeName)] ?? null);
}
