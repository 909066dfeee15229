/**
 * PURE. Selects an object's next stage, with its delay and its changes.
 * Source: KWOK's pkg/utils/lifecycle.
 */
import type { KubeObject } from "../../../api/meta.ts";
import type { PatchType } from "../../../api/call.ts";
import { parseYaml } from "../../../api/text/yaml.ts";
import { parseDuration, parseMillis } from "../../../api/time.ts";
import type { FieldQuery } from "./field_query.ts";
import type { Functions } from "./go_template.ts";
import type { Stage, StagePatch, StageRequirement } from "./stage.ts";

const NANOS_PER_MILLI = 1e6;

export function matchesStage(pod: KubeObject, stage: Stage): boolean {
  const { labels = {}, annotations = {} } = pod.metadata;
  const holds = (
    wanted: Readonly<Record<string, string>>,
    found: Readonly<Record<string, string>>,
  ) => Object.entries(wanted).every(([key, value]) => found[key] === value);
  return holds(stage.labels, labels) && holds(stage.annotations, annotations) &&
    stage.requirements.every((requirement) => meets(pod, requirement));
}

function meets(pod: KubeObject, { query, operator, values }: StageRequirement): boolean {
  const found = query(pod);
  switch (operator) {
    case "Exists":
      return found.length > 0;
    case "DoesNotExist":
      return found.length === 0;
    case "In":
      return found.some((value) => values.includes(String(value)));
    case "NotIn":
      return !found.some((value) => values.includes(String(value)));
  }
}

/**
 * Of several stages that match, one by weight; where none has a weight, any.
 * @param chance 0..1
 */
export function chooseStage(
  pod: KubeObject,
  stages: readonly Stage[],
  chance: number,
): Stage | null {
  const matching = stages.filter((stage) => matchesStage(pod, stage));
  const weights = matching.map((stage) => weightOf(pod, stage));
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  if (total === 0) return matching[Math.floor(chance * matching.length)] ?? null;
  let left = chance * total;
  return matching.find((_, at) => (left -= weights[at]) < 0) ?? null;
}

function weightOf(pod: KubeObject, { weight, weightFrom }: Stage): number {
  const [found] = weightFrom?.(pod) ?? [];
  const number = Number(found ?? NaN);
  return number >= 0 ? number : weight;
}

/**
 * Delay of a stage for a pod.
 * @param chance 0..1
 */
export function delayOf(
  pod: KubeObject,
  { delay }: Stage,
  { nowMillis, chance }: { readonly nowMillis: number; readonly chance: number },
): number {
  const least = timeIn(pod, delay.from, nowMillis) ?? delay.millis;
  const most = timeIn(pod, delay.jitterFrom, nowMillis) ?? delay.jitterMillis;
  return most === null || most <= least ? least : least + chance * (most - least);
}

/** A duration such as 10s, or how long it is until a time. */
function timeIn(pod: KubeObject, query: FieldQuery | null, nowMillis: number): number | null {
  const [found] = query?.(pod) ?? [];
  if (found === undefined) return null;
  const nanos = parseDuration(String(found));
  if (nanos !== null) return nanos / NANOS_PER_MILLI;
  const millis = parseMillis(String(found));
  return Number.isNaN(millis) ? null : Math.max(0, millis - nowMillis);
}

/** @returns the finalizers that a pod has after its stage; null where they stay as they are */
export function finalizersAfter(pod: KubeObject, { finalizers }: Stage): readonly string[] | null {
  const known = pod.metadata.finalizers ?? [];
  if (finalizers === null) return null;
  if (finalizers === "empty") return known.length === 0 ? null : [];
  const { add, remove } = finalizers;
  const kept = known.filter((one) => !remove.includes(one));
  const after = [...kept, ...add.filter((one) => !kept.includes(one))];
  return after.join() === known.join() ? null : after;
}

/**
 * The request for a patch. It applies only to this object, not to a later one with the same name.
 * Errors: throws SyntaxError if the template's output is not YAML.
 */
export function patchOf(
  object: KubeObject,
  { root, template, type }: StagePatch,
  functions: Functions,
): { readonly type: PatchType; readonly body: unknown } {
  const { uid } = object.metadata;
  const value = parseYaml(template(object, functions)).value;
  if (type === "application/json-patch+json") {
    const start = root === "" ? "" : `/${root}`;
    const changes = (Array.isArray(value) ? value : []) as readonly { readonly path: string }[];
    return {
      type,
      body: [
        { op: "test", path: "/metadata/uid", value: uid },
        ...changes.map((change) => ({ ...change, path: start + change.path })),
      ],
    };
  }
  const body = (root === "" ? value ?? {} : { [root]: value }) as Partial<KubeObject>;
  return { type, body: { ...body, metadata: { ...body.metadata, uid } } };
}
