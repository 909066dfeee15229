/** `balsa experiment env`. */
import { defineCommand } from "../command.ts";
import { checkExperimentFlags, EXPERIMENT_FLAGS, experimentOf } from "./experiment_flags.ts";

export const command = defineCommand({
  description:
    "Lets another program choose the node of each pod, for reinforcement learning: reads actions from\n" +
    "the standard input and prints observations, one line of JSON each. The protocol is in\n" +
    "agents/docs/experiments.md, an agent in agents/lab/examples/agent.py.\n" +
    "Example: python3 agent.py balsa experiment env --nodes nodes.csv --pods pods.csv --demand 130",
  sections: { "Workloads": EXPERIMENT_FLAGS },
  check: checkExperimentFlags,
  async run(flags) {
    const { serveEnvironment } = await import("../../lab/experiment/environment/serve.ts");
    return await serveEnvironment(await experimentOf(flags));
  },
});
