/** The name of the peer in results. */
import { type Kubernetes, versionOf } from "../../tests/system/peer_kubernetes.ts";
import { etcdVersion } from "./store_servers.ts";

/** `kube-apiserver 1.34.3, etcd 3.5.16` */
export async function describeKubernetes({ apiserver, etcd }: Kubernetes): Promise<string> {
  return `kube-apiserver ${await versionOf(apiserver)}, ${await etcdVersion(etcd)}`;
}
