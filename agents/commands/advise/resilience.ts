/** `balsa advise resilience`. */
import { resilienceCommand } from "../../lab/fork_server/advise_command.ts";
import { defineCommand } from "../command.ts";
import { checkSource, OUTPUT_FLAG, SOURCE_FLAGS } from "../source_flags.ts";

export const command = defineCommand({
  description:
    "Lets each node and each zone fail in a temporary fork, and drains all nodes in turn. Shows the\n" +
    "workloads that are left without a ready pod: for how long, why, and what prevents it. Only reads\n" +
    "the cluster. Exit code 1 = a workload goes down, or keeps a drain from ending.\n" +
    "Example: balsa advise resilience -o html > resilience.html",
  rejectsRepeats: true,
  sections: { "Cluster": SOURCE_FLAGS, "Flags": OUTPUT_FLAG },
  check: checkSource,
  run: resilienceCommand,
});
