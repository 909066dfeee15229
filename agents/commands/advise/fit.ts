/** `balsa advise fit -f FILE`: whether pods would fit into the cluster as it is. */
import { path, repeatable } from "../../../store/base/flags/flag_types.ts";
import { outputFlag } from "../../flags/types.ts";
import { defineCommand } from "../command.ts";
import { checkSource, CLUSTER_SOURCE_FLAGS, NAMESPACE_FLAG } from "../source_flags.ts";

export const command = defineCommand({
  description:
    "Checks whether the pods of manifests would fit into a cluster, live or saved, without creating\n" +
    "them, and prints the smallest reductions of their requests that would make them fit, for each\n" +
    "kind of node. Exit code 1 = some don't fit.\n" +
    "Example: balsa advise fit -f app.yaml",
  sections: {
    "Cluster": CLUSTER_SOURCE_FLAGS,
    "Flags": {
      "filename f": [
        repeatable(path),
        "",
        "manifests of pods, or of their controllers: Deployment, StatefulSet, Job, …; repeatable",
        "files",
      ],
      ...NAMESPACE_FLAG,
      ...outputFlag("json"),
    },
  },
  check: (flags) => [...checkSource(flags), ...flags.files.length > 0 ? [] : ["-f names no file"]],
  async run(flags) {
    const { fitCommand } = await import("../../lab/advise/fit/command.ts");
    return await fitCommand(flags);
  },
});
