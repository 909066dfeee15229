/** The CRI configuration of a pod's sandbox, with the settings of this machine. */
import type { Pod } from "../../api/types.ts";
import { findResolvConf } from "../../machine/resolv_conf.ts";
import { parseResolvConf } from "../../machine/parse_resolv_conf.ts";
import { claimLabels } from "../deleted_writers.ts";
import { dnsOf } from "./dns_config.ts";
import type { PerformContext } from "../perform_context.ts";
import { kernelName, namesOf } from "./pod_names.ts";
import { sandboxConfig } from "./runtime_config.ts";
import { NODE_UID_LABEL, type SandboxConfig } from "../runtime_port.ts";
import { readSmallFile } from "../small_file.ts";

export async function sandboxConfigOf(
  pod: Pod,
  attempt: number,
  { cgroups, dns, idsOf, logRoot, node }: PerformContext,
): Promise<SandboxConfig> {
  const dnsConfig = dnsOf(pod, dns, parseResolvConf(readSmallFile(findResolvConf())));
  const hostname = kernelName(pod, namesOf(pod, dns.clusterDomain));
  const cgroupParent = cgroups.parentOf(pod);
  const ids = await idsOf(pod);
  const config = sandboxConfig(pod, { attempt, cgroupParent, hostname, ids, logRoot, dnsConfig });
  const own = { ...claimLabels(pod), [NODE_UID_LABEL]: node?.().metadata.uid ?? "" };
  return { ...config, labels: { ...config.labels, ...own } };
}
