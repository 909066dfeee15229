/**
 * PowerAware: prefers the node where the pod adds least to the cluster's power consumption.
 * Source: the policy PWR of Lettich et al., CCGrid 2025.
 */
import { addedPower } from "../gpus/power.ts";
import { gpuDemandIn } from "../gpus/whole_gpus.ts";
import type { Plugin } from "./plugin.ts";

const NONE: readonly number[] = [];

export function createPowerAware(): Plugin {
  return {
    name: "PowerAware",
    prepareScore: ({ table, spec }) => ({
      local: true,
      normalise: "reversedMax",
      score(out, verdicts, { from, to }) {
        const gpu = gpuDemandIn(spec);
        for (let row = from; row < to; row++) {
          if (verdicts[row] !== 0) continue;
          const places = gpu === undefined ? NONE : table.gpus.select(row, gpu, "best", 0) ?? NONE;
          out[row] = addedPower(table, row, spec.nonzeroCpuMilli, places);
        }
      },
    }),
  };
}
