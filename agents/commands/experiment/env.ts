/** `balsa experiment env`. */
import { boolean } from "../../../store/base/flags/flag_types.ts";
import { defineCommand } from "../command.ts";
import { checkExperimentFlags, EXPERIMENT_FLAGS, experimentOf } from "./experiment_flags.ts";

export const command = defineCommand({
  description:
    "Lets another program schedule step by step, for reinforcement learning: reads actions from the\n" +
    "standard input and prints observations, one line of JSON each. The program uses the interface of\n" +
    "policies, or only chooses nodes (agents/docs/research/learning.md).\n" +
    "Example: python3 agent.py balsa experiment env --nodes nodes.csv --pods pods.csv --demand 130",
  rejectsRepeats: true,
  sections: {
    "Workloads": EXPERIMENT_FLAGS,
    "Flags": {
      "print-python": [boolean, "false", "print the module balsa_policy.py for agents, and exit"],
    },
  },
  check: (flags) => flags.printPython ? [] : checkExperimentFlags(flags),
  async run(flags) {
    if (flags.printPython) {
      const module = new URL(
        "../../kube_scheduler/policy/process/balsa_policy.py",
        import.meta.url,
      );
      console.log((await Deno.readTextFile(module)).trimEnd());
      return 0;
    }
    const { serveEnvironment } = await import("../../lab/experiment/environment/serve.ts");
    return await serveEnvironment(await experimentOf(flags));
  },
});
