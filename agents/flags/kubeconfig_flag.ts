/** The flags of commands that read any cluster, as `findCluster` evaluates them. */
import { file, optional, text } from "../../store/base/flags/flag_types.ts";

export const KUBECONFIG_FLAG = {
  "kubeconfig": [
    file,
    "",
    "kubeconfig of the cluster (default: KUBECONFIG, .balsa/kubeconfig or ~/.kube/config)",
  ],
  "context": [optional(text), "", "context of the kubeconfig (default: its current one)"],
} as const;
