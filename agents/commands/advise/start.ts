/** `balsa advise start POD|JOB`. */
import { startCommand } from "../../lab/fork_server/advise_command.ts";
import { defineCommand } from "../command.ts";
import { checkSource, NAMESPACE_FLAG, OUTPUT_FLAG, SOURCE_FLAGS } from "../source_flags.ts";

export const command = defineCommand({
  description:
    "Estimates when a pod, or the first pod of a Job, will get a node, with a 90 % range, from how\n" +
    "long similar pods have run. Only reads the cluster. Exit code 1 = it will not start.\n" +
    "Example: balsa advise start job/train -n research",
  operands: ["POD|JOB"],
  rejectsRepeats: true,
  sections: { "Cluster": SOURCE_FLAGS, "Flags": { ...NAMESPACE_FLAG, ...OUTPUT_FLAG } },
  check: checkSource,
  run: (flags, [target]) => startCommand(flags, target),
});
