/** The differences between Kubernetes' kubelet and Balsa's that remain, each with its reason. */

const OWN_STATE = "Upstream's kubelet stores this for itself; Balsa's reads the pod in the API.";
const SOURCE = "Upstream's kubelet records where and when it read a pod; no runtime uses that.";
const HUGE_PAGES = "hugepage_limits of 0: Balsa's nodes don't manage huge pages.";
const POD_OOM = "With cgroup v2, upstream also sets memory.oom.group here; it is a container's.";

/** By the names of `differencesOf`; `#8` is a field that Balsa's messages lack. */
export const KNOWN_DIFFERENCES: Readonly<Record<string, string>> = {
  "UpdateRuntimeConfig only by upstream":
    "It passes the pod CIDR for containerd's CNI template; Balsa writes the CNI file itself.",
  "UpdatePodSandboxResources only by upstream":
    "It only notifies NRI plugins of a resize; each kubelet changes the pod's cgroup itself.",
  "UpdateContainerResources linux.#8": HUGE_PAGES,
  "image userSpecifiedImage": "CRI defines it for all requests; upstream omits it in pulls.",
  "image annotations[kubernetes.io/config.seen]": SOURCE,
  "image annotations[kubernetes.io/config.source]": SOURCE,
  "sandbox annotations[kubernetes.io/config.seen]": SOURCE,
  "sandbox annotations[kubernetes.io/config.source]": SOURCE,
  "sandbox labels[balsa/kubelet-root]": "Balsa removes only its own sandboxes from a runtime.",
  "sandbox labels[balsa/claims]": "A pod waits for a deleted one that has the same claim.",
  "sandbox labels[balsa/node-uid]": "A node recognises its sandboxes after a restore.",
  "sandbox linux.resources.unified[memory.oom.group]": POD_OOM,
  "sandbox linux.overhead.unified[memory.oom.group]": POD_OOM,
  "container annotations[balsa/spec-image]": "Balsa detects a changed image by this annotation.",
  "container annotations[io.kubernetes.container.hash]": "Upstream detects it by this one.",
  "container annotations[io.kubernetes.container.ports]": OWN_STATE,
  "container annotations[io.kubernetes.container.preStopHandler]": OWN_STATE,
  "container annotations[io.kubernetes.container.terminationMessagePath]": OWN_STATE,
  "container annotations[io.kubernetes.container.terminationMessagePolicy]": OWN_STATE,
  "container envs[FILE].value": "Kubernetes 1.34 keeps the quotes of an env file; 1.36 does not.",
  "container envs[KUBERNETES_*]":
    "Without a service proxy, Balsa passes the API server's address instead of its Service's.",
  "container linux.resources.#8": HUGE_PAGES,
  "container mounts.hostPath in the pod's directory":
    "Each kubelet has its own layout; running pods of earlier releases depend on Balsa's.",
  "container mounts.selinuxRelabel":
    "Upstream sets it only on machines with SELinux; elsewhere runtimes ignore it.",
};

/** These exist only with some kernels: with huge pages, with cgroup v2, without SELinux. */
export const DEPEND_ON_MACHINE: readonly string[] = Object.keys(KNOWN_DIFFERENCES)
  .filter((name) => /#8|memory\.oom\.group|selinuxRelabel/.test(name));

/** Upstream forgets the lost run once the container has restarted. */
const RESTARTED = [
  "Running, restarts: 1, no last state",
  "Running, restarts: 1, ContainerStatusUnknown 137",
];
/** Upstream counts a restart that never happens. */
const FAILED = [
  "Failed, restarts: 1, ContainerStatusUnknown 137",
  "Failed, restarts: 0, ContainerStatusUnknown 137",
];

/** By pod, its state with upstream's kubelet and with Balsa's. */
export const AFTER_LOSSES: Readonly<Record<string, readonly string[]>> = {
  "always-sandbox": RESTARTED,
  "always-container": RESTARTED,
  "never-sandbox": FAILED,
  "never-container": FAILED,
};
