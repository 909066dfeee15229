/** `balsa advise nodes`. */
import {
  choice,
  file,
  integer,
  list,
  name,
  repeatable,
} from "../../../store/base/flags/flag_types.ts";
import { nodesCommand } from "../../lab/fork_server/advise_command.ts";
import { RESERVES } from "../../lab/fork/reports.ts";
import { defineCommand } from "../command.ts";
import { checkSource, OUTPUT_FLAG, SOURCE_FLAGS } from "../source_flags.ts";

export const command = defineCommand({
  description:
    "Drains each node in a temporary fork, and shows where its pods would run, or what prevents its\n" +
    "removal; then the cheapest set of nodes found, the savings, and the steps in a safe order. Only\n" +
    "reads the cluster.\n" +
    "Example: balsa advise nodes --prices prices.yaml",
  rejectsRepeats: true,
  sections: {
    "Cluster": SOURCE_FLAGS,
    "Flags": {
      "prices": [file, "", "YAML with prices per hour: nodes, instanceTypes, resources; currency"],
      "keep": [
        repeatable(name),
        "",
        "node that is to stay, or a label of such nodes as KEY=VALUE; repeatable",
      ],
      "headroom": [
        integer(0, 99),
        "0",
        "% of the remaining CPU and memory that the steps leave unrequested",
        "headroomPercent",
      ],
      "reserve": [
        list(choice(RESERVES, "EVENT")),
        "",
        "keep room for autoscalers (at their maxima), rollouts, or the loss of a node or zone",
        "reserves",
      ],
      ...OUTPUT_FLAG,
    },
  },
  check: checkSource,
  run: nodesCommand,
});
