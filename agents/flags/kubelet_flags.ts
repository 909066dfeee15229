/** Flags of `balsa kubelet`. Source: the kubelet's flag reference (v1.36) for names. */
import type { FlagTable, TableValues } from "../../store/base/flags/flag_table.ts";
import {
  boolean,
  choice,
  file,
  integer,
  list,
  name,
  optional,
  path,
  port,
  required,
  single,
} from "../../store/base/flags/flag_types.ts";
import { RESERVABLE } from "../kubelet/node/reserved.ts";
import { patternProblem } from "../kubelet/admission/sysctls.ts";
import { ID_UNIT, MAX_IDS } from "../kubelet/user_namespaces/id_ranges.ts";
import { NODE_CLOUD_FLAGS } from "./cloud_flags.ts";
import { IMAGE_FLAGS } from "./image_flags.ts";
import { LIMIT_FLAGS } from "./limit_flags.ts";
import { OOM_FLAGS } from "./oom_flags.ts";
import { SHUTDOWN_FLAGS } from "./shutdown_flags.ts";
import { unpaired } from "./unpaired.ts";
import { address, amounts, label, nodeAddresses, nodeName, socket, taint } from "./types.ts";
import { NETWORK_FLAGS } from "./network_flags.ts";

const sysctl = single<string>("NAME", (value) => {
  const problem = patternProblem(value);
  return problem === null ? { value } : { problem: `${value} ${problem}` };
});

const idsPerPod = single<number>("N", (given) => {
  const parsed = integer(ID_UNIT, MAX_IDS).parse([given]);
  if ("problem" in parsed || parsed.value % ID_UNIT === 0) return parsed;
  return { problem: `must be a multiple of ${ID_UNIT}` };
});

// deno-fmt-ignore
export const KUBELET_FILE_FLAGS = {
  "config": [file, "", "KubeletConfiguration file; flags on the command line override it", "configFile"],
  "config-dir": [file, "", "directory with *.conf files of the same kind, which override --config"],
} as const satisfies FlagTable;

// deno-fmt-ignore
export const KUBELET_FLAGS = {
  "cri container-runtime-endpoint": [required(socket), "", "socket of the container runtime, e.g. unix:///run/containerd/containerd.sock", "containerRuntimeEndpoint"],
  "kubeconfig": [file, "", "kubeconfig with which this node registers (default: .balsa/kubeconfig)"],
  "bootstrap-kubeconfig": [file, "", "kubeconfig with a bootstrap token, with which this node requests its certificate and writes --kubeconfig, if that is missing or has expired"],
  "node-name hostname-override": [optional(nodeName), "", "name of the node (default: this machine's host name)", "hostnameOverride"],
  "node-ip": [nodeAddresses, "", "IP address of the node, or one per IP family, the primary one first (default: its previous one, else that of the default route)"],
  "node-external-ip": [nodeAddresses, "", "public IP address of the node, or one per IP family, which LoadBalancers, Ingresses and Gateways publish instead of --node-ip"],
  "node-labels node-label": [list(label), "", "labels with which this node registers, e.g. disk=ssd"],
  "register-with-taints node-taint": [list(taint), "", "taints with which this node registers, e.g. dedicated=web:NoSchedule"],
  ...NODE_CLOUD_FLAGS,
  "max-pods": [integer(1, 100_000), "110", "maximum number of pods on this node"],
  "bind-address address": [address, "0.0.0.0", "IP address that the kubelet listens on for the API server", "address"],
  "port": [port, "10250", "TCP port that the kubelet listens on; 0 = any free port"],
  "root-dir": [path, ".balsa/kubelet", "directory of volumes and plugins of pods"],
  "pod-logs-dir": [optional(path), "", "directory of containers' logs, e.g. /var/log/pods: log collectors then find links in /var/log/containers (default: /var/log/pods if --root-dir is /var/lib/kubelet, else logs in --root-dir)"],
  "pod-manifest-path": [file, "", "directory with manifests of static pods"],
  ...IMAGE_FLAGS,
  "kube-reserved": [amounts(RESERVABLE), "", "resources reserved for the cluster's programs on this machine, e.g. cpu=200m,memory=500Mi,ephemeral-storage=1Gi"],
  "system-reserved": [amounts(RESERVABLE), "", "resources reserved for all other programs on this machine, as in --kube-reserved"],
  ...LIMIT_FLAGS,
  "enforce-node-allocatable": [list(choice(["pods", "none"])), "pods", "pods = the kernel limits all pods together to the resources that aren't reserved"],
  "cgroups-per-qos": [boolean, "true", "each pod has a cgroup, below the one of its QoS class"],
  "cgroup-driver": [choice(["cgroupfs", "systemd"]), "cgroupfs", "cgroup driver, if the container runtime doesn't report it"],
  "cgroup-root": [path, "/", "parent of the pods' cgroups"],
  "pod-max-pids": [integer(-1), "-1", "maximum number of processes per pod; -1 = no limit"],
  "single-process-oom-kill": [boolean, "false", "an OOM kill ends one process instead of its whole container, as always with cgroup v1"],
  ...OOM_FLAGS,
  "user-namespaces-ids-per-pod": [idsPerPod, "65536", "number of user IDs for each pod with hostUsers: false, a multiple of 65536"],
  ...SHUTDOWN_FLAGS,
  "allowed-unsafe-sysctls": [list(sysctl), "", "kernel settings that pods may change in addition to the safe ones, e.g. net.core.somaxconn,kernel.msg*"],
  "tls-cert-file": [file, "", "serving certificate (default: self-signed)"],
  "tls-private-key-file": [file, "", "private key of --tls-cert-file"],
  "rotate-server-certificates": [boolean, "false", "request the serving certificate from the cluster, and renew it before it expires; an administrator has to approve the requests"],
  "client-ca-file": [file, "", "CA file for client certificates (default: the kubeconfig's)"],
  "cluster-dns": [list(address), "", "IP addresses of the cluster's DNS servers, for pods"],
  "cluster-domain": [name, "cluster.local", "DNS domain of Services, for pods"],
  "network-policy": [choice(["auto", "none"]), "auto", "enforcement of NetworkPolicies: auto = nftables, on Balsa's pod network or with --network-policy-kubeconfig; none = left to another program"],
  "network-policy-kubeconfig": [file, "", "kubeconfig that may list and watch pods, namespaces, nodes and NetworkPolicies of the whole cluster (default: the node's account)"],
  ...NETWORK_FLAGS,
} as const satisfies FlagTable;

export type KubeletFlags = TableValues<typeof KUBELET_FLAGS>;

/** Problems of the flags for the node's addresses in combination. */
export function addressProblems(
  { cloudProvider, nodeExternalIp }: Pick<KubeletFlags, "cloudProvider" | "nodeExternalIp">,
): readonly string[] {
  if (cloudProvider !== "external" || nodeExternalIp.length === 0) return [];
  return ["--cloud-provider external sets the node's addresses: leave out --node-external-ip"];
}

/** Problems of the flags for the serving certificate in combination. */
export function servingProblems(
  { rotateServerCertificates, tlsCertFile, tlsPrivateKeyFile }: Pick<
    KubeletFlags,
    "rotateServerCertificates" | "tlsCertFile" | "tlsPrivateKeyFile"
  >,
): readonly string[] {
  return [
    ...unpaired({ "--tls-cert-file": tlsCertFile, "--tls-private-key-file": tlsPrivateKeyFile }),
    ...rotateServerCertificates && tlsCertFile !== null
      ? ["--rotate-server-certificates requests a certificate: leave out --tls-cert-file"]
      : [],
  ];
}
