/** The flag of commands that read any cluster, as `findCluster` evaluates it. */
import { file } from "../../store/base/flags/flag_types.ts";

export const KUBECONFIG_FLAG = {
  "kubeconfig": [
    file,
    "",
    "kubeconfig of the cluster (default: KUBECONFIG, .balsa/kubeconfig or ~/.kube/config)",
  ],
} as const;
