/**
 * Parses the lines of a kubelet's `/metrics/resource` that metrics.k8s.io needs. Other lines are
 * ignored, so parsing can't fail.
 * Source: names of pkg/kubelet/metrics/collectors (v1.36).
 */
import { parseLabels, parseSample } from "../../runtime/metrics/metrics_text.ts";

/** The resource usage of a node or container up to a time. */
export interface Reading {
  /** Milliseconds since 1970. */
  atMillis: number;
  /** Core-seconds; NaN = not reported. */
  cpuSeconds: number;
  /** Working set; NaN = not reported. */
  memoryBytes: number;
  /** Seconds since 1970; 0 = not reported. A restarted container counts from zero again. */
  startSeconds: number;
}

export interface NodeReadings {
  readonly node: Reading;
  /** Containers by name, by `namespace/pod`. */
  readonly pods: ReadonlyMap<string, ReadonlyMap<string, Reading>>;
}

const FIELDS: Readonly<Record<string, "cpuSeconds" | "memoryBytes" | "startSeconds">> = {
  cpu_usage_seconds_total: "cpuSeconds",
  memory_working_set_bytes: "memoryBytes",
  start_time_seconds: "startSeconds",
};

/** @param nowMillis time of the response, for lines without a timestamp */
export function parseReadings(text: string, nowMillis: number): NodeReadings {
  const node = newReading(nowMillis);
  const pods = new Map<string, Map<string, Reading>>();
  for (const line of text.split("\n")) {
    const sample = parseSample(line);
    if (sample === null) continue;
    const { name, labels, value, atMillis } = sample;
    const split = name.indexOf("_");
    const field = FIELDS[name.slice(split + 1)];
    if (field === undefined) continue;
    const of = name.slice(0, split);
    const reading = of === "node"
      ? node
      : of === "container"
      ? containerOf(pods, labels, nowMillis)
      : undefined;
    if (reading === undefined) continue;
    reading[field] = Number.isFinite(value) ? value : NaN;
    if (field === "cpuSeconds" && atMillis !== undefined) reading.atMillis = atMillis;
  }
  return { node, pods };
}

function newReading(atMillis: number): Reading {
  return { atMillis, cpuSeconds: NaN, memoryBytes: NaN, startSeconds: 0 };
}

function containerOf(
  pods: Map<string, Map<string, Reading>>,
  labels: string,
  nowMillis: number,
): Reading | undefined {
  const { container, namespace, pod } = parseLabels(labels);
  if (container === undefined || namespace === undefined || pod === undefined) return undefined;
  const key = `${namespace}/${pod}`;
  let containers = pods.get(key);
  if (containers === undefined) pods.set(key, containers = new Map());
  let reading = containers.get(container);
  if (reading === undefined) containers.set(container, reading = newReading(nowMillis));
  return reading;
}
