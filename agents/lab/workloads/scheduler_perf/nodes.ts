/**
 * The nodes of the workloads.
 * Source: the templates of kube-scheduler's scheduler_perf (v1.36).
 */
import { CAPACITY, readyNode } from "./templates.ts";

export const nodeDefault = readyNode({ generateName: "scheduler-perf-" }, CAPACITY);
export const nodeWithName = readyNode(
  { name: "scheduler-perf-node" },
  { ...CAPACITY, pods: "90000" },
);
export const nodeWithTaint = readyNode({ generateName: "taint-node-" }, CAPACITY, {
  taints: [{ key: "foo", effect: "NoSchedule" }],
});
export const nodeChurn = readyNode({ generateName: "node-churn-" }, { pods: "0" });
