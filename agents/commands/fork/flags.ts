/** The flags that the commands for forks and advice share. */
import { choice, file, name, optional, path, repeatable } from "../../../store/flags/flag_types.ts";
import { KUBECONFIG_FLAG } from "../../flags/kubeconfig_flag.ts";
import type { SourceFlags } from "../../lab/fork/sources.ts";

export const SOURCE_FLAGS = {
  ...KUBECONFIG_FLAG,
  "snapshot": [file, "", "a file of etcdctl snapshot save"],
  "recording": [file, "", "a file of balsa record: its final state, and the durations of its pods"],
  "manifests": [repeatable(path), "", "files of kubectl get -o yaml, with the nodes; repeatable"],
  "from": [optional(name), "", "the name of a fork"],
} as const;

export const NAME_FLAG = {
  "name": [optional(name), "", "name of the fork (default: that of KUBECONFIG, or the only one)"],
} as const;

export const OUTPUT_FLAG = {
  "output o": [choice(["text", "yaml", "json", "html"]), "text", "output format"],
} as const;

export const NAMESPACE_FLAG = {
  "namespace n": [optional(name), "", "namespace (default: the kubeconfig's)"],
} as const;

export function checkSource(flags: SourceFlags): string[] {
  const { kubeconfig, snapshot, recording, manifests, from } = flags;
  const named = [kubeconfig, snapshot, recording, manifests[0] ?? null, from].filter(Boolean);
  return named.length > 1
    ? ["name one cluster: --kubeconfig, --snapshot, --recording, --manifests or --from"]
    : [];
}
