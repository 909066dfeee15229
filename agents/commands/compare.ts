/** `balsa compare`: scheduling policies on one workload, figure by figure. */
import { integer } from "../../store/flags/flag_types.ts";
import { defineCommand } from "./command.ts";
import { DEMAND_FLAG, EXPERIMENT_FLAGS, QUOTAS_FLAG } from "../flags/experiment_flags.ts";
import {
  CONTROLLERS_FLAGS,
  NAME_ONE_WORKLOAD,
  sourceOf,
  WORKLOAD_FLAGS,
} from "./workload_flags.ts";

const { seeds } = EXPERIMENT_FLAGS.Experiment;

export const command = defineCommand({
  description:
    "Runs a workload under several policies or scheduler configurations, and compares all metrics:\n" +
    "means with their ranges over the seeds, the size of each difference, and the pods that moved,\n" +
    "with the reason. The runs are those of balsa simulate.\n" +
    "Example: balsa compare --trace openb --demand 100 --policy default,packed.yaml,mine.ts",
  sections: {
    "Workload": { ...WORKLOAD_FLAGS, ...QUOTAS_FLAG, ...DEMAND_FLAG, ...CONTROLLERS_FLAGS },
    "Experiment": { ...EXPERIMENT_FLAGS.Experiment, "seeds": [seeds[0], "42..46", seeds[2]] },
    "Results": {
      ...EXPERIMENT_FLAGS.Results,
      "moved": [
        integer(0, 10_000),
        "3",
        "explain this many pods that the first two policies place on different nodes",
      ],
    },
  },
  check: (flags) => [
    ...sourceOf(flags) === null ? [NAME_ONE_WORKLOAD] : [],
    ...flags.policies.length < 2 ? ["--policy names one; a comparison needs two or more"] : [],
  ],
  async run({ moved, ...flags }) {
    const { simulate } = await import("../lab/simulation/command.ts");
    return await simulate({
      ...flags,
      // Controllers generate other pod names in each run.
      moved: moved === 0 || flags.controllers ? null : moved,
      source: sourceOf(flags)!,
      seeds: flags.seeds.flat(),
      isFull: true,
      command: ["balsa", ...Deno.args].join(" "),
    });
  },
});
