/** Removes nodes from a scheduler, schedules replacements for their pods, and can undo both. */
import type { Pod } from "../../api/types.ts";
import type { ClusterSnapshot } from "../explain/cluster.ts";
import type { PodRow, PodTemplate, Scheduler } from "../../../scheduler/mod.ts";
import { controllerOf } from "../fork/copy/copied_objects.ts";
import { filterMessage } from "../fork/format_report.ts";
import { nameOf } from "../fork/image.ts";
import type { Blocker, Move } from "../fork/reports.ts";
import { isDispensable, isEvictedByDrain } from "./blockers.ts";

export interface Trial {
  readonly moves: readonly Move[];
  /** The pods that found no node. */
  readonly blockers: readonly Blocker[];
  /** Trials are undone in the reverse order. */
  undo(): void;
}

/** The requests of a bound pod, in CPUs; 4 GiB of memory or one kind of device count as one. */
export function sizeOf(table: Scheduler["table"], { metadata }: Pod): number {
  const placed = table.pod(metadata.uid!);
  if (placed === undefined) return 0;
  const { cpuMilli, memoryBytes, scalars } = placed.pod.template.spec.requests;
  return cpuMilli / 1000 + memoryBytes / 2 ** 32 + scalars.length;
}

export class Removals {
  readonly #scheduler: Scheduler;
  readonly #templateOf: ClusterSnapshot["replacementOf"];
  /** The pods that a drain would evict, by node; the order is that of their replacements. */
  readonly #evicted = new Map<string, Pod[]>();
  readonly #templates = new Map<string, PodTemplate>();
  #replacements = 0;

  /** Pending pods that fit are placed first, since they will use the room. */
  constructor({ scheduler, replacementOf, pods }: ClusterSnapshot) {
    this.#scheduler = scheduler;
    this.#templateOf = replacementOf;
    for (const pod of pods) {
      if (pod.spec.nodeName && isEvictedByDrain(pod)) this.podsOn(pod.spec.nodeName).push(pod);
    }
    // The pods of a group can't start one by one.
    const pending = pods.filter((pod) =>
      !pod.spec.nodeName && isEvictedByDrain(pod) && !pod.spec.schedulingGroup
    );
    this.#place(pending);
  }

  podsOn(node: string): Pod[] {
    if (!this.#evicted.has(node)) this.#evicted.set(node, []);
    return this.#evicted.get(node)!;
  }

  /** Removes a node, and schedules its pods as if it were gone. */
  remove(name: string, order: "byName" | "smallestFirst" = "byName"): Trial {
    const { table } = this.#scheduler;
    const node = table.nodes[table.rowOf(name)]!;
    // The table sets the node's pods aside until the node returns.
    table.removeNode(name);
    const pods = this.podsOn(name).filter((pod) => !isDispensable(pod));
    if (order === "smallestFirst") pods.sort((a, b) => sizeOf(table, a) - sizeOf(table, b));
    const trial = this.#place(pods);
    const undo = () => {
      trial.undo();
      table.setNode(node);
    };
    return { ...trial, undo };
  }

  /** @returns a function that undoes it */
  cordon(names: readonly string[]): () => void {
    const { table } = this.#scheduler;
    const nodes = names.map((name) => table.nodes[table.rowOf(name)]!);
    const taint = { key: "node.kubernetes.io/unschedulable", value: "", effect: "NoSchedule" };
    for (const node of nodes) {
      table.setNode({ ...node, unschedulable: true, taints: [...node.taints, taint] });
    }
    return () => nodes.forEach((node) => table.setNode(node));
  }

  #place(pods: readonly Pod[]): Trial {
    const scheduler = this.#scheduler;
    const waiting = new Map<string, Pod>();
    for (const pod of pods) {
      const row = this.#replacementOf(pod);
      waiting.set(row.uid, pod);
      scheduler.setPending(row, pod.spec.schedulerName ?? "default-scheduler", 0);
    }
    const placed: { readonly uid: string; readonly pod: Pod; readonly to: string }[] = [];
    const messages = new Map<string, string>();
    // One at a time: a binding can help a pod that was rejected before it.
    for (let actions; (actions = scheduler.plan(0, 1)).length > 0;) {
      for (const action of actions) {
        const { uid } = action.entry.pod;
        if (action.kind === "reject") messages.set(uid, filterMessage(action.message));
        else {
          const to = action.nodeName;
          placed.push({ uid, pod: waiting.get(uid)!, to });
          waiting.delete(uid);
          if (messages.size > 0) scheduler.setAssigned(scheduler.table.pod(uid)!.pod, to, 0);
        }
      }
    }
    for (const uid of waiting.keys()) scheduler.removePod(uid, 0);
    for (const { pod, to } of placed) this.podsOn(to).push(pod);
    return {
      moves: placed.map(({ pod, to }) => ({ pod: nameOf(pod), to })),
      blockers: [...waiting].map(([uid, pod]) => (
        { kind: "noNode", pod: nameOf(pod), message: messages.get(uid) ?? "it is not scheduled" }
      )),
      undo: () => {
        for (const { uid, to } of placed) {
          scheduler.removePod(uid, 0);
          this.podsOn(to).pop();
        }
      },
    };
  }

  #replacementOf(pod: Pod): PodRow {
    // The row of a placed pod lacks only the default spreading, which follows from its controller.
    const placed = this.#scheduler.table.pod(pod.metadata.uid!)?.pod.template;
    const key = `${placed?.id ?? pod.metadata.uid} ${controllerOf(pod)?.uid}`;
    let template = this.#templates.get(key);
    if (template === undefined) this.#templates.set(key, template = this.#templateOf(pod));
    const uid = `replacement ${++this.#replacements}`;
    const name = pod.metadata.name!;
    return { uid, name, template, terminating: false, nominatedNode: "", startMs: 0, group: "" };
  }
}
