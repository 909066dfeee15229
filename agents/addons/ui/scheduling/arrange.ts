/**
 * Places all pods of a cluster again, on empty nodes, to compare scheduler configurations on the same
 * state.
 */
import { podGroups } from "../../../api/resources.ts";
import type { Pod, PodGroup } from "../../../api/types.ts";
import { encodeGroup, isFinished } from "../../../kube_scheduler/encode.ts";
import { type ListingClient, readSnapshot } from "../../../lab/explain/cluster.ts";
import type { SchedulerConfig } from "../../../../scheduler/mod.ts";

export interface Arrangement {
  /** Node by pod; "" = none. */
  readonly nodes: ReadonlyMap<string, string>;
  /** The same for the cluster as it is. */
  readonly current: ReadonlyMap<string, string>;
  readonly pending: number;
  /** Nodes with a pod that could run elsewhere. */
  readonly usedNodes: number;
  /** Share of the fullest node's CPU and memory that is requested, 0 to 1. */
  readonly fullest: { readonly cpu: number; readonly memory: number };
}

/** Errors: rejects with ApiError. */
export async function arrange(
  client: ListingClient,
  { at, config }: { readonly at: string; readonly config: SchedulerConfig },
): Promise<Arrangement> {
  const snapshot = await readSnapshot(client, { at, config, isLeftOut: (pod) => !stays(pod) });
  const { pods, read, rowOf, scheduler } = snapshot;
  for (const group of await read<PodGroup>(podGroups)) {
    scheduler.setGroup(keyOf(group), encodeGroup(group), 0);
  }
  const wanted = pods.filter((pod) => !isFinished(pod)).sort(byCreation);
  const nodes = new Map(
    wanted.map((pod) => [keyOf(pod), stays(pod) ? pod.spec.nodeName ?? "" : ""]),
  );
  const keys = new Map<string, string>();
  for (const pod of wanted.filter((pod) => !stays(pod))) {
    const row = { ...rowOf(pod, true), nominatedNode: "" };
    keys.set(row.uid, keyOf(pod));
    scheduler.setPending(row, pod.spec.schedulerName ?? "default-scheduler", 0);
  }
  for (const action of scheduler.plan(0, Infinity)) {
    if (action.kind === "bind") nodes.set(keys.get(action.entry.pod.uid)!, action.nodeName);
  }
  const used = new Set(
    wanted.filter((pod) => !belongsToNode(pod)).map((pod) => nodes.get(keyOf(pod))),
  );
  used.delete("");
  return {
    nodes,
    current: new Map(wanted.map((pod) => [keyOf(pod), pod.spec.nodeName ?? ""])),
    pending: [...nodes.values()].filter((node) => node === "").length,
    usedNodes: used.size,
    fullest: fullestOf(wanted, nodes, snapshot),
  };
}

function fullestOf(
  pods: readonly Pod[],
  nodes: Arrangement["nodes"],
  { rowOf, scheduler: { table } }: Awaited<ReturnType<typeof readSnapshot>>,
): Arrangement["fullest"] {
  const sums = new Map<string, { cpu: number; memory: number }>();
  for (const pod of pods) {
    const node = nodes.get(keyOf(pod))!;
    if (node === "") continue;
    const { cpuMilli, memoryBytes } = rowOf(pod, false).template.spec.requests;
    const sum = sums.get(node) ?? { cpu: 0, memory: 0 };
    sums.set(node, { cpu: sum.cpu + cpuMilli, memory: sum.memory + memoryBytes });
  }
  let [cpu, memory] = [0, 0];
  for (const [name, sum] of sums) {
    const { allocatable } = table.nodes[table.rowOf(name)]!;
    cpu = Math.max(cpu, sum.cpu / (allocatable.cpuMilli || Infinity));
    memory = Math.max(memory, sum.memory / (allocatable.memoryBytes || Infinity));
  }
  return { cpu, memory };
}

/** True for a static pod and for the pod of a DaemonSet: no scheduler can move them. */
function belongsToNode({ metadata: { annotations, ownerReferences } }: Pod): boolean {
  return annotations?.["kubernetes.io/config.mirror"] !== undefined ||
    ownerReferences?.some(({ controller, kind }) => controller && kind === "DaemonSet") === true;
}

const stays = (pod: Pod) => belongsToNode(pod) && Boolean(pod.spec.nodeName);

function byCreation({ metadata: a }: Pod, { metadata: b }: Pod): number {
  const [first, second] = [a, b].map(({ creationTimestamp }) => creationTimestamp ?? "");
  if (first !== second) return first < second ? -1 : 1;
  return (a.name ?? "") < (b.name ?? "") ? -1 : 1;
}

function keyOf({ metadata }: Pick<Pod, "metadata">): string {
  return `${metadata.namespace}/${metadata.name}`;
}
