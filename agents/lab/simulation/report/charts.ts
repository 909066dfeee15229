/** The charts of an experiment: allocated and unusable GPU capacity by demand. */
import { validRuns } from "../figures.ts";
import type { RunResult } from "../run.ts";
import type { GpuSample } from "../gpu_samples.ts";
import { estimate } from "../statistics.ts";
import type { Chart, Line } from "./line_chart.ts";

export interface NamedChart extends Chart {
  /** File name without extension. */
  readonly name: string;
}

export function chartsOf(runs: readonly RunResult[]): NamedChart[] {
  if (runs.every(({ samples }) => samples.length === 0)) return [];
  const xTitle = "GPU requested, % of capacity";
  return [
    {
      name: "gpu_allocated",
      title: "GPU allocated",
      xTitle,
      yTitle: "% of capacity",
      lines: linesOf(runs, ({ allocatedPercent }) => allocatedPercent),
    },
    {
      name: "gpu_fragmented",
      title: "GPU that typical pods can't use",
      xTitle,
      yTitle: "% of capacity",
      lines: linesOf(runs, ({ fragmentedPercent }) => fragmentedPercent),
    },
  ];
}

/** One line per policy that did not fail, between two demands: means over seeds, with their range. */
export function linesOf(
  runs: readonly RunResult[],
  valueOf: (sample: GpuSample) => number,
  from = 0,
  to = Infinity,
): Line[] {
  return [...Map.groupBy(validRuns(runs), ({ policy }) => policy)].map(([name, runs]) => {
    const length = Math.min(to + 1, ...runs.map(({ samples }) => samples.length));
    return {
      name,
      points: Array.from({ length }, (_, x) => {
        const { mean, low, high } = estimate(runs.map(({ samples }) => valueOf(samples[x])));
        return { x, y: mean, low, high };
      }).slice(from),
    };
  });
}
