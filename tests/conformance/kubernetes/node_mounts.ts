/**
 * A mount namespace for one of several nodes on this machine. Drivers find their kubelet at fixed
 * paths, so each node needs its own directories there. In a shared `/var/lib/cni`, nodes would
 * endlessly hold and release each other's addresses.
 */
import assert from "node:assert/strict";
import { endProcess } from "../../system/runtime/directory.ts";

/** `$0` gets the files. The last command keeps the namespace. */
const SCRIPT = `set -e
for path in /var/lib/kubelet /var/lib/cni /var/log/pods /var/log/containers /run/cdi; do
  mkdir -p "$0$path" "$path"
  mount --bind "$0$path" "$path"
done
mount --make-rshared /
echo ready
exec sleep infinity`;

export interface NodeMounts extends AsyncDisposable {
  /** A command prefix that enters the namespace. */
  readonly inside: readonly string[];
}

/** The node still receives this machine's mounts, which the specs of local volumes make. */
export async function openNodeMounts(directory: string): Promise<NodeMounts> {
  const args = ["--mount", "--propagation", "slave", "sh", "-c", SCRIPT, directory];
  const holder = new Deno.Command("unshare", { args, stdout: "piped" }).spawn();
  const { done } = await holder.stdout.getReader().read();
  assert(!done, `can't mount the directories of a node from ${directory}`);
  return {
    inside: ["nsenter", `--target=${holder.pid}`, "--mount", "--wd"],
    [Symbol.asyncDispose]: () => endProcess(holder, "SIGKILL"),
  };
}
