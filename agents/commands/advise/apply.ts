/** `balsa advise apply -f FILE`. */
import { path, repeatable } from "../../../store/base/flags/flag_types.ts";
import { applyCommand } from "../../lab/fork_server/advise_command.ts";
import { defineCommand } from "../command.ts";
import { checkSource, NAMESPACE_FLAG, OUTPUT_FLAG, SOURCE_FLAGS } from "../source_flags.ts";

export const command = defineCommand({
  description:
    "Applies manifests to a temporary fork and follows the rollouts: whether they fit or stall, which\n" +
    "budgets and quotas they reach, and which pods they evict. Only reads the cluster. Exit code 1 =\n" +
    "an object is rejected, a rollout stalls, or a pod is left without a node.\n" +
    "Example: balsa advise apply -f release-42.yaml",
  rejectsRepeats: true,
  sections: {
    "Cluster": SOURCE_FLAGS,
    "Flags": {
      "filename f": [
        repeatable(path),
        "",
        "manifests: a file, a directory, or - for standard input; repeatable",
        "files",
      ],
      ...NAMESPACE_FLAG,
      ...OUTPUT_FLAG,
    },
  },
  check: (flags) => [...checkSource(flags), ...flags.files.length > 0 ? [] : ["-f names no file"]],
  run: applyCommand,
});
