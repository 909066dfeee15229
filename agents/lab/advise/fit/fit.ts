/**
 * Checks whether pods would fit into a cluster, and if not, finds the smallest change that would
 * let one fit, for each kind of node.
 */
import { isStateTaint } from "../../../api/placement.ts";
import {
  account,
  type Change,
  type NodeAccount,
  type PodRow,
  type Profile,
  roomiest,
  type Scheduler,
  smallestChange,
} from "../../../../scheduler/mod.ts";

/** Pods to fit, such as those of a Deployment. */
export interface WantedPods {
  /** Such as `Deployment web`. */
  readonly name: string;
  readonly schedulerName: string;
  readonly pods: readonly PodRow[];
}

/** Equal nodes, with the smallest changes that would make the pod fit. */
export interface Obstacle {
  readonly nodes: readonly string[];
  /** Changes to the pod or node; if none would help, the reasons why the nodes were filtered out. */
  readonly changes: readonly string[];
}

export interface Fit {
  readonly name: string;
  readonly wanted: number;
  /** Nodes of the pods that fit, one entry per pod. */
  readonly placements: readonly string[];
  /** Why the other pods don't fit; "" = all fit. */
  readonly message: string;
  readonly obstacles: readonly Obstacle[];
  /** Assumptions on which the verdict rests. */
  readonly caveats: readonly string[];
}

const ESTIMATE = "this is an estimate from the pod template, without admission, other kinds of " +
  "objects, or preemption";

/** The estimate: places the pods one after the other; placed pods use resources of the next ones. */
export function fit(scheduler: Scheduler, wanted: readonly WantedPods[]): Fit[] {
  const caveats = [ESTIMATE];
  return wanted.map(({ name, schedulerName, pods }) => {
    const profile = scheduler.profiles.get(schedulerName);
    if (profile === undefined) {
      const message = `there is no scheduler named ${JSON.stringify(schedulerName)}`;
      return { name, wanted: pods.length, placements: [], message, obstacles: [], caveats };
    }
    const placements: string[] = [];
    let message = "";
    let refused: PodRow | null = null;
    for (const pod of pods) scheduler.setPending(pod, schedulerName, 0);
    for (const action of scheduler.plan(0, Infinity)) {
      if (action.kind === "bind") placements.push(action.nodeName);
      else if (refused === null) [refused, message] = [action.entry.pod, action.message];
    }
    if (placements.length < pods.length && refused === null) {
      message = scheduler.queue.find(pods[0].uid)?.entry.gate ?? "";
    }
    for (const { uid } of pods) {
      if (scheduler.table.pod(uid) === undefined) scheduler.removePod(uid, 0);
    }
    const obstacles = refused === null ? [] : obstaclesOf(scheduler, profile, refused);
    return { name, wanted: pods.length, placements, message, obstacles, caveats };
  });
}

/** Groups nodes with the same resources and the same reasons. */
export function obstaclesOf(scheduler: Scheduler, profile: Profile, pod: PodRow): Obstacle[] {
  const { table, nominations } = scheduler;
  const input = { table, profile, pod, nominations, seed: 1 };
  const groups = Map.groupBy(account(input).nodes, ({ nodeName, filters }) => {
    const { allocatable, taints, unschedulable, gpus } = table.nodes[table.rowOf(nodeName)]!;
    const reasons = filters.flatMap(({ reasons }) => reasons);
    return JSON.stringify([allocatable, taints, unschedulable, gpus, reasons]);
  });
  return [...groups.values()].map((group) => {
    const rows = group.map(({ nodeName }) => table.rowOf(nodeName));
    const row = roomiest(table, pod.template.spec.requests, rows);
    const changes = smallestChange(input, row)?.map(formatChange) ?? objectionsOf(group[0]);
    return { nodes: group.map(({ nodeName }) => nodeName), changes };
  }).sort((a, b) => b.nodes.length - a.nodes.length);
}

function formatChange({ plugin, demand, free }: Change): string {
  if (plugin === "NodeUnschedulable") return "uncordon the node";
  const [, resource, asked] = /^requests (\S+) (\S+)$/.exec(demand) ?? [];
  if (resource !== undefined) {
    return /^0\D*$/.test(free)
      ? `request no ${resource}: none is free`
      : `request ${resource} ${free} instead of ${asked}`;
  }
  const [, taint] = /^untolerated taint (.*)$/.exec(demand) ?? [];
  if (taint === undefined) return `drop ${demand}`;
  return isStateTaint(taint) ? `resolve the cause of taint ${taint}` : `tolerate taint ${taint}`;
}

function objectionsOf({ filters }: NodeAccount): string[] {
  return filters.flatMap(({ reasons, detail }) =>
    reasons.length === 0
      ? []
      : [detail === "" ? reasons.join(", ") : `${reasons.join(", ")} (${detail})`]
  );
}
