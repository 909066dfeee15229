/** `balsa advise nodes`. */
import { file } from "../../../store/base/flags/flag_types.ts";
import { nodesCommand } from "../../lab/advise/command.ts";
import { defineCommand } from "../command.ts";
import { checkSource, OUTPUT_FLAG, SOURCE_FLAGS } from "../source_flags.ts";

export const command = defineCommand({
  description:
    "Shows for each node where its pods would run without it, or what prevents its removal; then\n" +
    "the cheapest set of nodes found, the savings, and the steps in a safe order. Only reads the\n" +
    "cluster.\n" +
    "Example: balsa advise nodes --prices prices.yaml",
  sections: {
    "Cluster": SOURCE_FLAGS,
    "Flags": {
      "prices": [file, "", "YAML with prices per hour: nodes, instanceTypes, resources; currency"],
      ...OUTPUT_FLAG,
    },
  },
  check: checkSource,
  run: nodesCommand,
});
