/** The administrator's access to a cluster that has started: kubeconfigs, and commands to type. */
import { join, resolve } from "node:path";
import { shellWord } from "../machine/shell_word.ts";
import type { Starting } from "./cluster.ts";
import type { RunningPlane } from "./control_plane.ts";
import { addToKubeconfig } from "./files/kubeconfig_file.ts";

/**
 * Writes the kubeconfigs, again after each renewal of a certificate.
 * @returns the commands with which the user reaches the cluster
 */
export async function writeAccess(
  { config: { dataDir, kubeconfig } }: Starting,
  { access, datastore: { etcdPort }, onRenewal }: RunningPlane,
): Promise<readonly string[]> {
  const write = async () => {
    // Commands such as `token create` read this one, also if the user has another.
    const own = join(dataDir, "kubeconfig");
    if (resolve(kubeconfig) !== resolve(own)) await addToKubeconfig(own, access());
    return await addToKubeconfig(kubeconfig, access());
  };
  const { context, isCurrent } = await write();
  onRenewal(write);
  return [
    `export KUBECONFIG=${shellWord(resolve(kubeconfig))}`,
    `kubectl${isCurrent ? "" : ` --context ${shellWord(context)}`} get nodes -o wide`,
    ...(etcdPort === null ? [] : [etcdctlCommand(dataDir, etcdPort)]),
  ];
}

/** A complete etcdctl command for the store, which works in any terminal and directory. */
function etcdctlCommand(dataDir: string, port: number): string {
  const file = (name: string) => shellWord(resolve(dataDir, "pki", "etcd", name));
  return `etcdctl --endpoints https://127.0.0.1:${port} --cacert ${file("ca.crt")} ` +
    `--cert ${file("client.crt")} --key ${file("client.key")} get / --prefix --keys-only --limit 9`;
}
