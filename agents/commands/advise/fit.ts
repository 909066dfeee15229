/** `balsa advise fit -f FILE`: whether pods would fit into the cluster as it is. */
import { path, repeatable } from "../../../store/base/flags/flag_types.ts";
import { outputFlag } from "../../flags/types.ts";
import { fitCommand } from "../../lab/fork_server/advise_command.ts";
import { defineCommand } from "../command.ts";
import { checkSource, NAMESPACE_FLAG, SOURCE_FLAGS } from "../source_flags.ts";

export const command = defineCommand({
  description:
    "Checks whether the pods of manifests would fit into a cluster, live or saved, by applying them\n" +
    "to a temporary fork. For each kind of node, prints the smallest change that would let the next\n" +
    "pod fit; further pods can need more. Exit code 1 = some don't fit.\n" +
    "Example: balsa advise fit -f app.yaml",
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
      ...outputFlag("json"),
    },
  },
  check: (flags) => [
    ...checkSource(flags),
    ...flags.files.length > 0 ? [] : ["-f names no file"],
  ],
  run: fitCommand,
});
