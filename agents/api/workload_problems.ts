/**
 * PURE. The problems of pods by workload and cause, worst first: for `balsa status`, `balsa fork diff`
 * and the web UI.
 */
import { findCondition, isConditionTrue } from "./conditions.ts";
import { type Problem, since, waitingOf } from "./diagnose.ts";
import type { KubeObject } from "./meta.ts";
import { closedNodesCause, type NodeTraits } from "./placement.ts";

export interface WorkloadName {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

export interface WorkloadProblem extends Problem {
  readonly workload: WorkloadName;
  /** True if the workload has no ready pod, or has failed. */
  readonly isDown: boolean;
  /** Such as `rollout stuck`, `6 pods pending`. */
  readonly facts: readonly string[];
  readonly causes: readonly string[];
  /** `pod` is the name of an affected pod. */
  readonly remedies: readonly Remedy[];
}

export type Remedy =
  | { readonly kind: "explain" | "logs" | "describe" | "delete"; readonly pod: string }
  | { readonly kind: "rollBack" | "events" | "resume" };

export interface WorkloadFacts {
  /** `count`: the number of pods that this one represents. */
  readonly pods: readonly { readonly pod: KubeObject; readonly count: number }[];
  /** Deployments, StatefulSets, DaemonSets and Jobs, each with its `kind`. */
  readonly workloads: readonly KubeObject[];
  /** All nodes; empty = unknown. */
  readonly nodes: readonly NodeTraits[];
}

/** Further causes of one workload are only counted. */
const MAX_CAUSES = 3;
const DEFAULT_SCHEDULER = "default-scheduler";

/** The controller of a pod, or the Deployment of its ReplicaSet; the pod itself if it has none. */
export function workloadNameOf(metadata: KubeObject["metadata"]): WorkloadName {
  const { labels, name = "", namespace = "", ownerReferences } = metadata;
  const owner = ownerReferences?.find(({ controller }) => controller);
  if (owner === undefined || owner.kind === "Node") return { kind: "Pod", namespace, name };
  const suffix = `-${labels?.["pod-template-hash"]}`;
  return owner.kind === "ReplicaSet" && owner.name.endsWith(suffix)
    ? { kind: "Deployment", namespace, name: owner.name.slice(0, -suffix.length) }
    : { kind: owner.kind, namespace, name: owner.name };
}

/** `Deployment shop/web` */
export function formatWorkload({ kind, name, namespace }: WorkloadName): string {
  return `${kind} ${namespace}/${name}`;
}

const POST_FILTER =
  / (no new claims to deallocate|still not schedulable|\w+ of ResourceClaim completed|preemption:).*/s;

/** The scheduler's message without the results of preemption and other PostFilter plugins. */
export function filterMessage(message = ""): string {
  return message.replace(POST_FILTER, "");
}

const SINGULAR: Readonly<Record<string, string>> = { have: "has", are: "is", "don't": "doesn't" };

/** The reasons in the scheduler's message, the most frequent one first. */
export function shortReasons(message: string): string {
  const text = filterMessage(message).replace(/\.$/, "");
  const [, total, rest] = /^0\/(\d+) nodes are available: (.*)$/s.exec(text) ?? [];
  if (rest === undefined || !/^\d+ /.test(rest)) return rest ?? text;
  return rest.split(/, (?=\d+ )/).sort((a, b) => parseInt(b) - parseInt(a)).map((part, at) =>
    part.replace(/^(\d+) Insufficient (.*)/, "$1 node(s) have too little free $2")
      .replace(/^(\d+) node\(s\)/, at === 0 ? `$1 of ${total} nodes` : "$1")
      .replace("had untolerated taint(s)", "have an untolerated taint")
      .replace("didn't match Pod's node affinity/selector", "don't match the selector or affinity")
      .replace("were unschedulable", "are cordoned")
      .replace(
        /^(1(?: of \d+ nodes)?) (have|are|don't)/,
        (_, one, verb) => `${one} ${SINGULAR[verb]}`,
      )
  ).join(", ");
}

/** Why a pod has no node; "" if the default scheduler has not rejected it. */
export function pendingCause({ spec, status }: KubeObject, nodes: readonly NodeTraits[]): string {
  const scheduled = findCondition(status?.conditions, "PodScheduled");
  const isOfOther = !spec?.nodeName &&
    (spec?.schedulerName ?? DEFAULT_SCHEDULER) !== DEFAULT_SCHEDULER;
  if (scheduled === undefined && isOfOther) return `not yet tried by ${spec.schedulerName}`;
  if (scheduled?.status !== "False") return "";
  const reported = shortReasons(scheduled.message ?? scheduled.reason ?? "it is not scheduled");
  if (scheduled.reason !== "Unschedulable" || nodes.length === 0) return reported;
  const missing = Object.entries(spec?.nodeSelector ?? {})
    .filter(([key, value]) => !nodes.some(({ labels }) => labels?.[key] === value));
  return missing.length > 0
    ? `no node has ${missing.map((pair) => pair.join("=")).join(" or ")}`
    : closedNodesCause(spec ?? {}, nodes) || reported;
}

/** Ready and wanted pods; null for kinds without replicas. */
export function replicasOf({ kind, spec, status }: KubeObject) {
  if (kind === "DaemonSet") {
    return { ready: status?.numberReady ?? 0, wanted: status?.desiredNumberScheduled ?? 0 };
  }
  if (kind !== "Deployment" && kind !== "StatefulSet" && kind !== "ReplicaSet") return null;
  return { ready: status?.readyReplicas ?? 0, wanted: spec?.replicas ?? 1 };
}

interface Fault extends Pick<Problem, "sinceMillis"> {
  readonly state: string;
  readonly cause: string;
  readonly remedy: Remedy;
}

/** The failures that a workload's controller reports. */
export function faultsOf({ kind, metadata, status }: KubeObject): Fault[] {
  const reported = (type: string, state: string, causeOf: "reason" | "message"): Fault[] => {
    if (!isConditionTrue(status?.conditions, type)) return [];
    const found = findCondition(status.conditions, type)!;
    return [{ ...since(found), state, cause: found[causeOf] ?? "", remedy: { kind: "events" } }];
  };
  if (kind === "Job") return reported("Failed", "failed", "reason");
  const progress = findCondition(status?.conditions, "Progressing");
  const isFirst = metadata.annotations?.["deployment.kubernetes.io/revision"] === "1";
  const remedy = { kind: isFirst ? "events" : "rollBack" } as const;
  const stuck: Fault[] = progress?.reason === "ProgressDeadlineExceeded"
    ? [{ ...since(progress), state: "rollout stuck", cause: "", remedy }]
    : [];
  return [...stuck, ...reported("ReplicaFailure", "can't create pods", "message")];
}

/** A StatefulSet does not replace a pod that is not ready, even after its template is corrected. */
export function isOutdated({ metadata }: KubeObject, workload: KubeObject | undefined): boolean {
  if (workload?.kind !== "StatefulSet") return false;
  const [own, wanted] = [
    metadata.labels?.["controller-revision-hash"],
    workload.status?.updateRevision,
  ];
  const partition = workload.spec?.updateStrategy?.rollingUpdate?.partition ?? 0;
  return Boolean(own && wanted) && own !== wanted &&
    Number(metadata.name?.split("-").at(-1)) >= partition;
}

/** Unlike a ReplicaSet, a StatefulSet does not replace a pod that is still terminating. */
function faultOfTerminating(pod: KubeObject, nodes: readonly NodeTraits[]): Fault | null {
  if (workloadNameOf(pod.metadata).kind !== "StatefulSet") return null;
  const node = nodes.find(({ name }) => name === pod.spec?.nodeName);
  if (!node?.taints?.some(({ key }) => key === "node.kubernetes.io/unreachable")) return null;
  const { name = "" } = pod.metadata;
  const cause = `${name} is replaced only when node ${node.name} returns or is deleted`;
  const time = since(findCondition(pod.status?.conditions, "Ready"));
  return { ...time, state: "terminating", cause, remedy: { kind: "describe", pod: name } };
}

function faultOfPod(pod: KubeObject, nodes: readonly NodeTraits[]): Fault | null {
  const { metadata: { name = "", deletionTimestamp }, status } = pod;
  if (deletionTimestamp !== undefined) return faultOfTerminating(pod, nodes);
  const waiting = waitingOf(pod);
  if (waiting !== undefined) {
    const kind = waiting.reason === "CrashLoopBackOff" ? "logs" : "describe";
    const time = since(findCondition(status.conditions, "ContainersReady"));
    const cause = kind === "logs" ? "" : waiting.message ?? "";
    return { ...time, state: `in ${waiting.reason}`, cause, remedy: { kind, pod: name } };
  }
  const cause = pendingCause(pod, nodes);
  if (cause !== "") {
    const time = since(findCondition(status.conditions, "PodScheduled"));
    return { ...time, state: "pending", cause, remedy: { kind: "explain", pod: name } };
  }
  if (status?.phase !== "Failed") return null;
  return { state: "failed", cause: status.reason ?? "", remedy: { kind: "describe", pod: name } };
}

const PAUSED: Fault = {
  state: "paused",
  cause: "changes of its template wait until it is resumed",
  remedy: { kind: "resume" },
};

interface Found {
  readonly workload: WorkloadName;
  readonly faults: (Fault & { readonly count: number })[];
}

export function workloadProblems({ nodes, pods, workloads }: WorkloadFacts) {
  const found = new Map<string, Found>();
  const add = (workload: WorkloadName, fault: Fault, count: number) => {
    const key = formatWorkload(workload);
    if (!found.has(key)) found.set(key, { workload, faults: [] });
    found.get(key)!.faults.push({ ...fault, count });
  };
  const objects = new Map<string, KubeObject>();
  for (const object of workloads) {
    const { kind = "", metadata: { name = "", namespace = "" } } = object;
    objects.set(formatWorkload({ kind, name, namespace }), object);
    for (const fault of faultsOf(object)) add({ kind, name, namespace }, fault, 0);
  }
  for (const { count, pod } of pods) {
    const fault = faultOfPod(pod, nodes);
    if (fault === null) continue;
    const [owner, name] = [workloadNameOf(pod.metadata), pod.metadata.name ?? ""];
    const cause = `${name} has an outdated template, and is replaced only if it is deleted`;
    const outdated = { ...fault, cause, remedy: { kind: "delete", pod: name } } as const;
    const isHeld = !pod.metadata.deletionTimestamp &&
      isOutdated(pod, objects.get(formatWorkload(owner)));
    add(owner, isHeld ? outdated : fault, count);
  }
  for (const [key, { faults }] of found) {
    if (objects.get(key)?.spec?.paused === true) faults.unshift({ ...PAUSED, count: 0 });
  }
  return [...found]
    // The failed attempts of a Job that has succeeded need no attention.
    .filter(([key]) => !isConditionTrue(objects.get(key)?.status?.conditions, "Complete"))
    .map(([key, one]) => problemOf(one, objects.get(key)))
    .sort((a, b) => a.rank - b.rank || b.count - a.count || (a.what < b.what ? -1 : 1))
    .map(({ count: _count, rank: _rank, ...problem }): WorkloadProblem => problem);
}

function problemOf({ faults, workload }: Found, object: KubeObject | undefined) {
  const replicas = object === undefined ? null : replicasOf(object);
  const own = faults.filter(({ count }) => count === 0);
  const sum = (some: Found["faults"]) => some.reduce((total, { count }) => total + count, 0);
  const ofPods = [...Map.groupBy(faults.slice(own.length), ({ state }) => state)]
    .map(([state, some]) => {
      const count = sum(some);
      return workload.kind === "Pod" ? state : `${count} pod${count === 1 ? "" : "s"} ${state}`;
    });
  const hasNone = replicas !== null && replicas.ready === 0 && replicas.wanted > 0;
  const facts = [...hasNone ? ["no pod ready"] : [], ...own.map(({ state }) => state), ...ofPods];
  const all = [...new Set(faults.map(({ cause }) => cause))].filter((cause) => cause !== "");
  const more = all.length > MAX_CAUSES ? [`${all.length - MAX_CAUSES} more causes`] : [];
  const causes = [...all.slice(0, MAX_CAUSES), ...more];
  // The cause comes before the action that only undoes a change.
  const remedies = [
    ...Map.groupBy([...faults.slice(own.length), ...own], ({ remedy }) => remedy.kind).values(),
  ].map(([{ remedy }]) => remedy);
  const times = faults.flatMap(({ sinceMillis }) => sinceMillis ?? []);
  const isDown = hasNone || own.some(({ state }) => state === "failed");
  const isPast = faults.every(({ state }) => state === "failed");
  return {
    ...{ workload, facts, causes, remedies, isDown, count: sum(faults) },
    ...times.length > 0 ? { sinceMillis: times.reduce((a, b) => Math.min(a, b)) } : {},
    what: `${formatWorkload(workload)}: ${
      [...facts, causes.join("; ")].filter(Boolean).join(", ")
    }`,
    advice: remedies.map((remedy) => commandOf(remedy, workload)).join("; or "),
    rank: hasNone ? 0 : own.length > 0 ? 1 : isPast ? 3 : 2,
  };
}

function commandOf(remedy: Remedy, { kind, name, namespace }: WorkloadName): string {
  switch (remedy.kind) {
    case "explain":
      return `balsa explain pod ${remedy.pod} --namespace ${namespace}`;
    case "logs":
      return `kubectl logs -n ${namespace} ${remedy.pod} --previous`;
    case "describe":
      return `kubectl describe pod -n ${namespace} ${remedy.pod}`;
    case "delete":
      return `kubectl delete pod -n ${namespace} ${remedy.pod}`;
    case "resume":
      return `kubectl rollout resume -n ${namespace} ${kind.toLowerCase()}/${name}`;
    case "rollBack":
      return `kubectl rollout undo -n ${namespace} ${kind.toLowerCase()}/${name}`;
    case "events":
      return `kubectl describe -n ${namespace} ${kind.toLowerCase()}/${name}`;
  }
}
