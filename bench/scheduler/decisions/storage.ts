/** Pods with claims, which are encoded from API objects as in a cluster. */
import type { CSIStorageCapacity, PersistentVolume, Pod } from "../../../agents/api/types.ts";
import { resolveVolumes } from "../../../agents/kube_scheduler/storage/encode_volumes.ts";
import { NO_VOLUMES } from "../../../scheduler/mod.ts";
import { HOST, termOf, ZONE } from "./charts.ts";
import type { ChartCluster } from "./cluster.ts";
import type { VolumeLookup } from "../../../agents/kube_scheduler/storage/volume_lookup.ts";

const CLASS = "local";

/** Each pod has a bound volume in one of the zones. */
export function zonalVolumes(cluster: ChartCluster): (step: number) => void {
  return (step) => {
    const attachments = [{ driver: "disk", handle: `v${cluster.serial}` }];
    const boundTerms = [[termOf(ZONE, `z${step % 3}`)]];
    cluster.replace(cluster.anyIn({ volumes: { ...NO_VOLUMES, attachments, boundTerms } }));
  };
}

/** @returns a step that places a pod with a new claim of 10 GB */
function claiming(
  cluster: ChartCluster,
  provisioner: string,
  lists: Pick<VolumeLookup, "volumes" | "capacities">,
): () => void {
  const metadata = { name: CLASS };
  const storageClass = {
    metadata,
    provisioner,
    volumeBindingMode: "WaitForFirstConsumer",
  } as const;
  const driver = { metadata: { name: provisioner }, spec: { storageCapacity: true } };
  const spec = { storageClassName: CLASS, resources: { requests: { storage: "10G" } } };
  const lookup: VolumeLookup = {
    ...lists,
    claim: (namespace, name) => ({ metadata: { namespace, name }, spec }),
    volume: () => undefined,
    storageClass: () => storageClass,
    driver: () => driver,
  };
  return () => {
    const volumes = [{ name: "data", persistentVolumeClaim: { claimName: `c${cluster.serial}` } }];
    const pod: Pod = { metadata: { namespace: "default" }, spec: { containers: [], volumes } };
    cluster.replace(cluster.anyIn({ volumes: resolveVolumes(pod, lookup).needs }));
  };
}

/** Each node has one free volume, which the first pod there takes. */
export function localVolumes(cluster: ChartCluster): () => void {
  const volumes = cluster.nodes.map(({ name }): PersistentVolume => {
    const matchExpressions = [{ key: HOST, operator: "In" as const, values: [name] }];
    const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
    const spec = { storageClassName: CLASS, capacity: { storage: "100G" }, nodeAffinity };
    return { metadata: { name }, spec };
  });
  cluster.onBind = ({ name }, nodeName) => {
    const at = cluster.scheduler.table.rowOf(nodeName);
    const claimRef = { namespace: "default", name };
    volumes[at] = { ...volumes[at], spec: { ...volumes[at].spec, claimRef } };
  };
  const lists = { volumes: () => [...volumes], capacities: () => [] };
  return claiming(cluster, "kubernetes.io/no-provisioner", lists);
}

/** Each node has a CSIStorageCapacity, which shrinks with each pod there. */
export function nodeCapacity(cluster: ChartCluster): () => void {
  const capacities = cluster.nodes.map(({ name }, index): CSIStorageCapacity => ({
    metadata: { name },
    storageClassName: CLASS,
    nodeTopology: { matchLabels: { [HOST]: name } },
    capacity: `${20 + index % 500}G`,
  }));
  cluster.onBind = (_pod, nodeName) => {
    const at = cluster.scheduler.table.rowOf(nodeName);
    const capacity = `${parseInt(`${capacities[at].capacity}`) - 10}G`;
    capacities[at] = { ...capacities[at], capacity };
  };
  return claiming(cluster, "disk", { volumes: () => [], capacities: () => [...capacities] });
}
