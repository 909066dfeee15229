/** The container runtimes of the guest, each as its package installs it. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { requireTool } from "../../system/tools.ts";
import { PAYLOAD, REGISTRY_PORT } from "./base_image.ts";

export interface GuestRuntime {
  /** As it names itself. */
  readonly name: "containerd" | "cri-o";
  /** Programs of this machine for the guest's `PROGRAMS`. */
  readonly programs: () => readonly string[];
  /** True if the guest gets a second release. `upgrade/` tests containerd without emulation. */
  readonly isUpgraded: boolean;
  /** A script that turns the base image into a machine with only this runtime. */
  readonly prepare: string;
  /** A command that prints its configuration. */
  readonly showConfig: string;
  /** A command that lists its containers. */
  readonly listContainers: string;
  /** Part of the path of its pods' cgroups. */
  readonly podCgroups: string;
  /** Part of the rules for host ports. */
  readonly hostPorts: string;
  /** Lines that `balsa setup` prints on such a machine. */
  readonly setupLines: readonly RegExp[];
}

export const PROGRAMS = `${PAYLOAD}/programs`;

export const CONTAINERD: GuestRuntime = {
  name: "containerd",
  programs: () => [],
  isUpgraded: false,
  prepare: "dpkg --purge conntrack",
  showConfig: "containerd config dump",
  listContainers: "ctr --namespace k8s.io containers list --quiet",
  podCgroups: "/kubepods/",
  hostPorts: "CNI-HOSTPORT-DNAT",
  setupLines: [/^installing conntrack$/m],
};

const HELPERS = "/usr/libexec/crio";
const REGISTRY = `localhost:${REGISTRY_PORT}`;

/** The settings of the package of CRI-O's makers, which has no CNI plugins. */
const CRIO_FILES: Readonly<Record<string, string>> = {
  "/etc/crio/crio.conf.d/10-crio.conf": [
    '[crio.image]\nsignature_policy = "/etc/crio/policy.json"',
    '[crio.runtime]\ndefault_runtime = "crun"',
    ...["crun", "runc"].map((name) =>
      `[crio.runtime.runtimes.${name}]\nruntime_path = "${HELPERS}/${name}"\n` +
      `runtime_root = "/run/${name}"\nmonitor_path = "${HELPERS}/conmon"`
    ),
  ].join("\n"),
  "/etc/crio/policy.json": JSON.stringify({ default: [{ type: "insecureAcceptAnything" }] }),
  "/etc/containers/registries.conf.d/crio.conf": 'unqualified-search-registries = ["docker.io"]',
  "/usr/lib/systemd/system/crio.service": [
    "[Unit]\nWants=network-online.target\nAfter=network-online.target",
    "[Service]\nType=notify\nExecStart=/usr/bin/crio\nRestart=on-failure\nTimeoutStartSec=0",
    "OOMScoreAdjust=-999\nTasksMax=infinity\nLimitNOFILE=1048576",
    "[Install]\nWantedBy=multi-user.target",
  ].join("\n"),
};

/** Unlike containerd, CRI-O uses plain HTTP for localhost only if it is configured to. */
const REGISTRY_FILES: Readonly<Record<string, string>> = {
  "/etc/balsa/agent.yaml": "private-registry: /etc/balsa/registries.yaml",
  "/etc/balsa/registries.yaml": `mirrors: {"${REGISTRY}": {endpoint: ["http://${REGISTRY}"]}}`,
};

export const CRIO: GuestRuntime = {
  name: "cri-o",
  programs: () => [requireTool("crio"), join(dirname(requireTool("crio")), "pinns")],
  isUpgraded: true,
  prepare: [
    "dpkg --purge conntrack containerd containernetworking-plugins skopeo " +
    "golang-github-containers-common golang-github-containers-image",
    `install ${PROGRAMS}/* /usr/bin`,
    `install -D -t ${HELPERS} /usr/bin/conmon /usr/bin/crun /usr/sbin/runc`,
    ...Object.entries({ ...CRIO_FILES, ...REGISTRY_FILES }).map(([path, text]) =>
      `mkdir -p ${dirname(path)}; cat > ${path} <<'END'\n${text}\nEND`
    ),
    "systemctl enable --now crio",
  ].join("\n"),
  showConfig: "crio status config",
  listContainers: "find /var/lib/containers/storage/overlay-containers -mindepth 1 -type d",
  podCgroups: "/kubepods-besteffort.slice/",
  hostPorts: "crio-hostports",
  setupLines: [
    /^installing containernetworking-plugins conntrack skopeo$/m,
    /^linked \/opt\/cni\/bin\/bridge to \/usr\/lib\/cni\/bridge$/m,
  ],
};

/** @param config the output of `showConfig` */
export function sandboxImageOf(config: string): string {
  const image = /\b(?:sandbox|pause)_image = "(.+)"/.exec(config)?.[1];
  assert(image !== undefined, `the runtime names no sandbox image:\n${config}`);
  return image;
}
