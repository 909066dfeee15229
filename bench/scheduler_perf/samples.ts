/**
 * Selects one of several runs of a workload. Throughput, latencies and memory of a row are always
 * from the same run.
 */
import type { DataItem } from "../harness/result.ts";

/**
 * The run of median throughput; of an even number, the slower of the two in the middle.
 * @param samples at least one run's items
 * @returns its items; those of throughput also have the number of runs, the slowest and the fastest
 */
export function medianSample(samples: readonly (readonly DataItem[])[]): readonly DataItem[] {
  const sorted = [...samples].sort((a, b) => throughputOf(a) - throughputOf(b));
  const median = sorted[Math.floor((sorted.length - 1) / 2)];
  const spread = {
    Samples: samples.length,
    SlowestSample: throughputOf(sorted[0]),
    FastestSample: throughputOf(sorted[sorted.length - 1]),
  };
  return median.map((item) =>
    isThroughput(item) ? { ...item, data: { ...item.data, ...spread } } : item
  );
}

/** Pods/s, of all of the run's measured operations. */
function throughputOf(items: readonly DataItem[]): number {
  const rows = items.filter(isThroughput);
  return rows.reduce((sum, { data }) => sum + data.Average, 0) / Math.max(1, rows.length);
}

function isThroughput({ labels }: DataItem): boolean {
  return labels.Metric === "SchedulingThroughput";
}
