/** `balsa trace describe`: summarises a trace. */
import { outputFlag } from "../../flags/types.ts";
import { defineCommand } from "../command.ts";
import { checkWorkloadFlags, sourceOf, WORKLOAD_FLAGS } from "../workload_flags.ts";

export const command = defineCommand({
  description: "Summarises a trace: nodes, pods, their requests, arrival times and run times.\n" +
    "Example: balsa trace describe --trace clusterdata/",
  rejectsRepeats: true,
  sections: {
    "Workload": WORKLOAD_FLAGS,
    "Results": outputFlag("json"),
  },
  check: checkWorkloadFlags,
  async run(flags) {
    const { describeCommand } = await import("../../lab/simulate/trace/command.ts");
    return await describeCommand(sourceOf(flags)!, flags.output);
  },
});
