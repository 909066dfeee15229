/** The flags that name a cluster, live or saved, and others that its readers share. */
import { file, name, optional, path, repeatable } from "../../store/base/flags/flag_types.ts";
import { KUBECONFIG_FLAG } from "../flags/kubeconfig_flag.ts";
import { outputFlag } from "../flags/types.ts";
import type { SourceFlags } from "../lab/sources/source.ts";

// deno-fmt-ignore
export const CLUSTER_SOURCE_FLAGS = {
  ...KUBECONFIG_FLAG,
  "snapshot": [file, "", "read a snapshot of the store: a file of etcdctl snapshot save or balsa snapshot extract"],
  "recording": [file, "", "read a file of balsa record"],
  "manifests": [repeatable(path), "", "read Kubernetes objects, as from kubectl get -o yaml: nodes, pods, Deployments, …; a file or a directory, repeatable"],
} as const;

export const SOURCE_FLAGS = {
  ...CLUSTER_SOURCE_FLAGS,
  "from": [optional(name), "", "read the fork with this name"],
} as const;

export const NAME_FLAG = {
  "name": [optional(name), "", "name of the fork (default: that of KUBECONFIG, or the only one)"],
} as const;

export const OUTPUT_FLAG = outputFlag("yaml", "json", "html");

export const NAMESPACE_FLAG = {
  "namespace n": [optional(name), "", "namespace (default: the kubeconfig's)"],
} as const;

export function checkSource(flags: Partial<SourceFlags>): string[] {
  const { kubeconfig, context, snapshot, recording, manifests, from } = flags;
  const live = kubeconfig ? { kubeconfig } : { context };
  const named = Object.entries({ ...live, snapshot, recording, manifests: manifests?.[0], from })
    .filter(([, value]) => value).map(([flag]) => `--${flag}`);
  return named.length > 1 ? [`name one cluster, not ${named.join(" and ")}`] : [];
}
