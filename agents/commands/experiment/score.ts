/** `balsa experiment score`: the score of one policy, as JSON. */
import { boolean, integer, optional, text } from "../../../store/base/flags/flag_types.ts";
import { parameters, policy, seeds } from "../../flags/experiment_flags.ts";
import { seconds } from "../../flags/types.ts";
import { FIGURES } from "../../lab/simulation/analysis/figures.ts";
import { joinSweeps } from "../../lab/simulation/policies/parameters.ts";
import { defineCommand } from "../command.ts";
import { checkExperimentFlags, EXPERIMENT_FLAGS, experimentOf } from "./experiment_flags.ts";

export const command = defineCommand({
  description:
    "Runs a policy in a process with time and memory limits, and prints one line of JSON: its score\n" +
    "(higher is better), or why it failed; then the exit code is 1. Held-out workloads are used only\n" +
    "with --held-out, so that a search can't adapt to them.\n" +
    "Example: balsa experiment score mine.ts --experiment experiment.yaml --held-out --baseline fgd",
  operands: ["POLICY"],
  rejectsRepeats: true,
  sections: {
    "Workloads": {
      ...EXPERIMENT_FLAGS,
      "held-out": [boolean, "false", "use the held-out workloads instead of the others"],
      "seeds": [seeds, "", "seeds of random choices (default: the experiment's, or 42..51)"],
    },
    "Score": {
      "metric": [
        optional({ ...text, placeholder: "NAME", completion: FIGURES.map(({ name }) => name) }),
        "",
        "metric to score, a column of simulate --csv (default: the experiment's)",
      ],
      "parameter": [parameters, "", "set a parameter of the policy, e.g. limit=2", "parameters"],
      "baseline": [optional(policy), "", "also run this policy, and report the differences"],
    },
    "Limits": {
      "time-limit": [seconds, "10m", "time for all runs of a policy", "timeSeconds"],
      "memory-limit": [
        integer(128, 1_000_000),
        "2048",
        "MiB of memory for the policy and the simulation",
        "memoryMib",
      ],
    },
  },
  check: (flags) => [
    ...checkExperimentFlags(flags),
    ...Object.values(joinSweeps(flags.parameters)).some((values) => values.length > 1)
      ? ["--parameter takes one value for a score; balsa experiment run compares several"]
      : [],
  ],
  async run(flags, [policy]) {
    const { evaluate } = await import("../../lab/experiment/evaluate/evaluate.ts");
    const given = await experimentOf(flags);
    const seeds = flags.seeds.length > 0 ? [...new Set(flags.seeds.flat())] : given.seeds;
    const experiment = { ...given, seeds, metric: flags.metric ?? given.metric };
    const parameters = Object.fromEntries(
      Object.entries(joinSweeps(flags.parameters)).map(([name, [value]]) => [name, value]),
    );
    const evaluation = await evaluate(policy, { ...flags, experiment, parameters });
    console.log(JSON.stringify(evaluation));
    return evaluation.failure === null ? 0 : 1;
  },
});
