/** `balsa fit -f FILE`: whether pods would fit into the cluster as it is. */
import { choice, file, name, optional, path, repeatable } from "../../store/flags/flag_types.ts";
import { KUBECONFIG_FLAG } from "../flags/kubeconfig_flag.ts";
import { defineCommand } from "./command.ts";

export const command = defineCommand({
  description:
    "Checks whether the pods of manifests would fit into a cluster, live or saved, without creating\n" +
    "them, and prints the smallest reductions of their requests that would make them fit, for each\n" +
    "kind of node. Exit code 1 = some don't fit.\n" +
    "Example: balsa fit -f app.yaml",
  sections: {
    "Flags": {
      "filename f": [
        repeatable(path),
        "",
        "manifests of pods, or of their controllers: Deployment, StatefulSet, Job, …; repeatable",
        "files",
      ],
      ...KUBECONFIG_FLAG,
      "namespace n": [optional(name), "", "namespace of the pods (default: the kubeconfig's)"],
      "snapshot": [file, "", "use a saved cluster: a file of etcdctl snapshot save"],
      "manifests": [
        repeatable(path),
        "",
        "use a saved cluster: files of kubectl get nodes,pods,pvc,pv -A -o yaml; repeatable",
      ],
      "recording": [file, "", "use the state at the end of this recording of balsa record"],
      "output o": [choice(["table", "json"]), "table", "output format"],
    },
  },
  check: ({ files, snapshot, manifests, recording, kubeconfig }) => {
    const clusters = [snapshot, manifests[0] ?? null, recording, kubeconfig];
    const named = clusters.filter((it) => it !== null);
    return [
      ...files.length === 0 ? ["-f names no file"] : [],
      ...named.length > 1
        ? ["name one cluster: --kubeconfig, --snapshot, --manifests or --recording"]
        : [],
    ];
  },
  async run(flags) {
    const { fitCommand } = await import("../lab/advise/fit/command.ts");
    return await fitCommand(flags);
  },
});
