/**
 * PURE. The Nodes and Pods of a trace, as any scheduler understands them: GPUs are whole
 * `nvidia.com/gpu`, and their models are labels.
 */
import {
  GPU_MILLI,
  type Labels,
  type NodeRow,
  type PodSpecRow,
  sortByName,
} from "../../../../scheduler/mod.ts";
import { ESTIMATE } from "../../../kube_scheduler/policy/job_attributes.ts";
import { nodeObject } from "../../cluster/node_objects.ts";
import { podSpecOf } from "../../fork/origin/recorded_spec.ts";
import type { SimulatedPod, Workload as Trace } from "../../simulation/workload.ts";
import type { Gang } from "../profiles/addressing.ts";
import type { Replay, Template } from "./workload.ts";

export const GPU = "nvidia.com/gpu";
const MODEL = "nvidia.com/gpu.product";
const DNS_NAME = /^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$/;

/** Names in traces need not be valid names of objects; the digest keeps the others distinct. */
export function objectName(name: string): string {
  if (DNS_NAME.test(name) && !/\.[.-]|-\./.test(name)) return name;
  let [low, high] = [0, 0];
  for (let at = 0; at < name.length; at++) {
    low = Math.imul(low ^ name.charCodeAt(at), 0x01000193) >>> 0;
    high = (Math.imul(high, 31) + low) >>> 0;
  }
  const readable = name.toLowerCase().replace(/[^a-z0-9]+/g, "-").replace(/^-/, "").slice(0, 40);
  return `${readable}x${high.toString(36)}-${low.toString(36)}`;
}

/**
 * Policies break ties by the names of nodes. So if one is invalid, all get a number that keeps
 * their order.
 * @returns the names of the Node objects, by the names in the trace
 */
export function nodeNamesOf({ nodes, nodeChanges = [] }: Trace): ReadonlyMap<string, string> {
  const names = [...new Set([...nodes, ...nodeChanges].map(({ name }) => name))];
  if (names.every((name) => objectName(name) === name)) {
    return new Map(names.map((name) => [name, name]));
  }
  const digits = String(names.length).length;
  const numbered = (at: number) => `node-${String(at).padStart(digits, "0")}`;
  return new Map(sortByName(names, (name) => name).map((name, at) => [name, numbered(at)]));
}

function labelValue(text: string): string {
  return /^[a-z0-9]([\w.-]{0,61}[a-z0-9])?$/i.test(text) ? text : objectName(text);
}

function validLabels(labels: Labels): Labels {
  const validKey = (key: string) => key.includes("/") ? key : labelValue(key);
  return Object.fromEntries(
    Object.entries(labels).map(([key, value]) => [validKey(key), value && labelValue(value)]),
  );
}

export function nodeTemplateOf(
  { gpus, ...row }: NodeRow,
  name: string,
  nowMillis: number,
): Template {
  const scalars = [...row.allocatable.scalars, ...gpus ? [{ name: GPU, amount: gpus.count }] : []];
  const labels = validLabels({ ...row.labels, ...gpus?.model ? { [MODEL]: gpus.model } : {} });
  const allocatable = { ...row.allocatable, scalars };
  const plain = { ...row, name, labels, allocatable };
  return nodeObject(plain, nowMillis) as Template;
}

/** In a cluster, the namespace is the tenant. */
export function namespaceOf({ tenant, spec }: SimulatedPod): string {
  if (tenant === undefined) return spec.namespace;
  // A dot is valid in the names of other objects only.
  return objectName(tenant.replaceAll(".", "/."));
}

/** The pods of a trace, by their index. */
export class TracePods {
  readonly #replay: Replay;
  readonly #templates = new Map<PodSpecRow, Template>();

  constructor(replay: Replay) {
    this.#replay = replay;
  }

  /** As in a simulation, a pod without an estimate has its duration as its estimate. */
  of(at: number): Template {
    const { trace: { pods }, speed } = this.#replay;
    const { spec, labels: own = {}, durationMillis, estimateMillis = durationMillis ?? Infinity } =
      pods[at];
    if (!this.#templates.has(spec)) this.#templates.set(spec, podTemplateOf(spec));
    const template = this.#templates.get(spec)!;
    const labels = { ...template.metadata.labels, ...validLabels(own) };
    const estimate = `${(estimateMillis / speed).toFixed(3)}ms`;
    const annotations = estimateMillis === Infinity ? undefined : { [ESTIMATE]: estimate };
    return { ...template, metadata: { labels, annotations } };
  }

  /** The name has the size, because a gang that starts over can have fewer pods than before. */
  gangOf(job: readonly number[]): Gang | undefined {
    const { gang } = this.#replay.trace.pods[job[0]];
    if (gang === undefined) return undefined;
    return { name: objectName(`${gang}-of-${job.length}`), size: job.length };
  }
}

function podTemplateOf(row: PodSpecRow): Template {
  const { gpu, requests } = row;
  const scalars = [...requests.scalars, ...gpu ? [{ name: GPU, amount: gpu.count }] : []];
  const values = gpu?.models.map(labelValue) ?? [];
  const model = { key: MODEL, operator: "In", values } as const;
  const requiredNodeTerms = values.length === 0
    ? row.requiredNodeTerms
    : (row.requiredNodeTerms ?? [{ expressions: [], fields: [] }])
      .map((term) => ({ ...term, expressions: [...term.expressions, model] }));
  const plain = { ...row, requests: { ...requests, scalars }, requiredNodeTerms };
  // The priority needs no class, and no component would remove a gate.
  const { priorityClassName: _, ...spec } = podSpecOf({ ...plain, schedulingGates: [] }, "Never");
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { labels: row.labels },
    spec: { ...spec, terminationGracePeriodSeconds: 0 },
  };
}

/** The ways in which the objects differ from the trace. */
export function assumptionsOf(trace: Trace): string[] {
  const { pods, quotas } = trace;
  const counted = (text: string, count: number) => count === 0 ? [] : [`${count} pods ${text}`];
  const having = (test: (spec: PodSpecRow) => boolean) =>
    pods.filter(({ spec }) => test(spec)).length;
  return [
    ...counted(
      "request a share of a GPU, and get a whole one",
      having(({ gpu }) => gpu !== undefined && gpu.milli < GPU_MILLI),
    ),
    ...counted(
      "are created without their volumes, devices or scheduling gates",
      having(({ volumes: { boundTerms, waitingTerms, attachments }, devices, schedulingGates }) =>
        [boundTerms, waitingTerms, attachments, devices.claims, schedulingGates]
          .some(({ length }) => length > 0)
      ),
    ),
    ...counted(
      "are of elastic jobs, which run only with all the pods that they request",
      pods.filter(({ minPods }) => minPods !== undefined).length,
    ),
    ...[...nodeNamesOf(trace)].some(([name, own]) => name !== own)
      ? ["names of nodes are not valid in Kubernetes, so the scheduler sees numbers in their order"]
      : [],
    ...quotas !== undefined || pods.some(({ after }) => after?.length)
      ? [
        "a job that waits for a dependency or a quota is created after the end that releases it, " +
        "so a scheduler can give that room to another job first; balsa simulate shows a policy " +
        "both at once",
      ]
      : [],
  ];
}
