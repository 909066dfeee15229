/** A pod's `/etc/hosts`. */
import { join } from "node:path";
import type { Container, Pod } from "../../api/types.ts";
import { readSmallFile } from "../small_file.ts";
import type { PerformContext } from "../perform_context.ts";
import { namesOf, type PodNames } from "./pod_names.ts";
import { makePodDirectory, podDirectory } from "../volumes/pod_volumes.ts";

const PATH = "/etc/hosts";

/** The file on this machine. */
export function hostsPath(root: string, pod: Pod): string {
  return join(podDirectory(root, pod), "etc-hosts");
}

/** /etc/hosts with the pod's own name and its host aliases, unless the container mounts one. */
export function hostsMount(
  pod: Pod,
  spec: Container,
  { dns, podIPs, root }: Pick<PerformContext, "dns" | "podIPs" | "root">,
) {
  const isMounted = (spec.volumeMounts ?? []).some((one) => one.mountPath === PATH);
  if (isMounted) return [];
  const own = pod.spec.hostNetwork
    ? readSmallFile(PATH)
    : hostsOf(podIPs, namesOf(pod, dns.clusterDomain));
  makePodDirectory(root, pod);
  const hostPath = hostsPath(root, pod);
  Deno.writeTextFileSync(hostPath, `${own}${aliasesOf(pod)}`, { mode: 0o644 });
  return [{ containerPath: PATH, hostPath, readonly: false, propagation: 0, selinuxRelabel: true }];
}

function hostsOf(podIPs: readonly string[], { fullName, hostname }: PodNames): string {
  const names = fullName === undefined ? hostname : `${fullName}\t${hostname}`;
  return [
    // Upstream's text, by which programs recognise that the kubelet manages the file.
    "# Kubernetes-managed hosts file.",
    "127.0.0.1\tlocalhost",
    "::1\tlocalhost ip6-localhost ip6-loopback",
    ...podIPs.map((ip) => `${ip}\t${names}`),
  ].map((line) => `${line}\n`).join("");
}

function aliasesOf({ spec }: Pod): string {
  return (spec.hostAliases ?? []).map(
    ({ hostnames = [], ip }) => `${ip}\t${hostnames.join("\t")}\n`,
  ).join("");
}
