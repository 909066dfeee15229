/** The CRI configuration of a pod's sandbox, with the settings of this machine. */
import type { KubeObject } from "../api/meta.ts";
import { type DnsConfig, dnsOf, parseResolvConf } from "./dns_config.ts";
import type { PerformContext } from "./perform_context.ts";
import { kernelName, namesOf } from "./pod_names.ts";
import { sandboxConfig } from "./runtime_config.ts";
import type { SandboxConfig } from "./runtime_port.ts";
import { readSmallFile } from "./small_file.ts";

const RESOLV_CONF = "/etc/resolv.conf";
/** Name servers of systemd's resolver, if the file above names only that resolver. */
const BEHIND_SYSTEMD = "/run/systemd/resolve/resolv.conf";

export async function sandboxConfigOf(
  pod: KubeObject,
  attempt: number,
  { cgroups, dns, idsOf, logRoot }: PerformContext,
): Promise<SandboxConfig> {
  const dnsConfig = dnsOf(pod, dns, readHostDns());
  const hostname = kernelName(pod, namesOf(pod, dns.clusterDomain));
  const cgroupParent = cgroups.parentOf(pod);
  const ids = await idsOf(pod);
  return sandboxConfig(pod, { attempt, cgroupParent, hostname, ids, logRoot, dnsConfig });
}

function readHostDns(): DnsConfig {
  const read = (path: string) => parseResolvConf(readSmallFile(path));
  const own = read(RESOLV_CONF);
  // A pod has its own loopback, where no name server listens.
  if (own.servers.some((server) => !/^127\.|^::1$/.test(server))) return own;
  const behind = read(BEHIND_SYSTEMD);
  return behind.servers.length > 0 ? behind : own;
}
