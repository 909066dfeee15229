/** `balsa simulate`: what scheduling policies make of a workload. */
import { defineCommand } from "./command.ts";
import { DEMAND_FLAG, EXPERIMENT_FLAGS, QUOTAS_FLAG } from "../flags/experiment_flags.ts";
import {
  CONTROLLERS_FLAGS,
  NAME_ONE_WORKLOAD,
  sourceOf,
  WORKLOAD_FLAGS,
} from "./workload_flags.ts";

export const command = defineCommand({
  description:
    "Schedules the pods of a workload on its nodes in virtual time, with the scheduler of real\n" +
    "clusters, and compares policies. The same files, flags and seeds give identical results.\n" +
    "Example: balsa simulate --nodes nodes.csv --pods pods.csv --policy best-fit,fgd --demand 130",
  sections: {
    "Workload": { ...WORKLOAD_FLAGS, ...QUOTAS_FLAG, ...DEMAND_FLAG, ...CONTROLLERS_FLAGS },
    ...EXPERIMENT_FLAGS,
  },
  check: (flags) => sourceOf(flags) === null ? [NAME_ONE_WORKLOAD] : [],
  async run(flags) {
    const { simulate } = await import("../lab/simulation/command.ts");
    const command = ["balsa", ...Deno.args].join(" ");
    return await simulate({
      ...flags,
      source: sourceOf(flags)!,
      seeds: flags.seeds.flat(),
      command,
    });
  },
});
