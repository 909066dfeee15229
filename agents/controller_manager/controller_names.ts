/**
 * PURE. Selects controllers by kube-controller-manager's names.
 * Source: cmd/kube-controller-manager/names and the descriptors' aliases (v1.37).
 */

/** The current name, then older ones and those of Events. */
const NAMES: readonly (readonly [name: string, ...others: string[]])[] = [
  ["bootstrap-signer-controller", "bootstrapsigner"],
  ["certificatesigningrequest-approving-controller", "csrapproving"],
  ["certificatesigningrequest-cleaner-controller", "csrcleaner"],
  ["certificatesigningrequest-signing-controller", "csrsigning"],
  ["cloud-node-controller", "cloud-node"],
  ["cloud-node-lifecycle-controller", "cloud-node-lifecycle"],
  ["cloud-volume-controller"],
  ["cluster-dns-controller"],
  ["clusterrole-aggregation-controller", "clusterrole-aggregation"],
  ["cronjob-controller", "cronjob"],
  ["daemonset-controller", "daemonset"],
  ["deployment-controller", "deployment"],
  ["device-taint-eviction-controller"],
  ["disruption-controller", "disruption", "controllermanager"],
  ["endpoints-controller", "endpoint", "endpoint-controller"],
  ["endpointslice-controller", "endpointslice", "endpoint-slice-controller"],
  [
    "endpointslice-mirroring-controller",
    "endpointslicemirroring",
    "endpoint-slice-mirroring-controller",
  ],
  ["ephemeral-volume-controller", "ephemeral-volume", "ephemeral_volume"],
  ["garbage-collector-controller", "garbagecollector"],
  ["helm-controller"],
  ["horizontal-pod-autoscaler-controller", "horizontalpodautoscaling", "horizontal-pod-autoscaler"],
  ["job-controller", "job", "job-tracked-pod-controller"],
  ["kube-apiserver-serving-clustertrustbundle-publisher-controller"],
  ["legacy-serviceaccount-token-cleaner-controller", "legacy-service-account-token-cleaner"],
  ["load-balancer-lease-controller"],
  ["local-path-provisioner"],
  ["namespace-controller", "namespace"],
  ["node-ipam-controller", "nodeipam"],
  ["node-lifecycle-controller", "nodelifecycle", "node-controller"],
  ["node-route-controller", "route", "route-controller"],
  ["nvidia-runtimeclass-controller"],
  ["persistentvolume-attach-detach-controller", "attachdetach", "attachdetach-controller"],
  ["persistentvolume-binder-controller", "persistentvolume-binder", "persistentvolume-controller"],
  ["persistentvolume-expander-controller", "persistentvolume-expander", "volume_expand"],
  ["persistentvolume-protection-controller", "pv-protection", "pv-protection-controller"],
  ["persistentvolumeclaim-protection-controller", "pvc-protection", "pvc-protection-controller"],
  ["pod-garbage-collector-controller", "podgc"],
  ["podcertificaterequest-cleaner-controller"],
  ["podgroup-protection-controller"],
  ["replicaset-controller", "replicaset"],
  ["replicationcontroller-controller", "replicationcontroller", "replication-controller"],
  ["resourceclaim-controller", "resource-claim-controller", "resource-claim-release-controller"],
  ["resourcepoolstatusrequest-controller"],
  ["resourcequota-controller", "resourcequota"],
  ["root-ca-certificate-publisher-controller", "root-ca-cert-publisher"],
  ["selinux-warning-controller"],
  ["service-ca-certificate-publisher-controller", "service-ca-cert-publisher"],
  ["service-cidr-controller", "ipallocator-repair-controller"],
  ["service-lb-controller", "service", "service-controller"],
  ["serviceaccount-controller", "serviceaccount", "service-account-controller"],
  ["serviceaccount-token-controller", "serviceaccount-token"],
  ["statefulset-controller", "statefulset"],
  ["storage-version-migrator-controller", "svm"],
  ["storageversion-garbage-collector-controller", "storage-version-gc"],
  ["taint-eviction-controller"],
  ["token-cleaner-controller", "tokencleaner"],
  ["ttl-after-finished-controller", "ttl-after-finished"],
  ["ttl-controller", "ttl"],
  ["validatingadmissionpolicy-status-controller"],
  ["volumeattributesclass-protection-controller", "vac-protection-controller"],
];

const byName = new Map(NAMES.flatMap((names) => names.map((name) => [name, names[0]])));

/** @returns the current name; undefined for an unknown one */
export function canonicalName(name: string): string | undefined {
  return byName.get(name);
}

/**
 * True if a controller is enabled.
 * @param wanted `name`, `-name`, or `*` for all that are not named; the first match applies.
 */
export function isWanted(controller: string, wanted: readonly string[]): boolean {
  const own = canonicalName(controller) ?? controller;
  const first = wanted.find((one) => (canonicalName(one.replace(/^-/, "")) ?? one) === own);
  return first === undefined ? wanted.includes("*") : !first.startsWith("-");
}
