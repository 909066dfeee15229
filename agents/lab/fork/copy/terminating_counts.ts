/**
 * PURE. Adds `status.terminatingReplicas`, which Kubernetes reports from 1.35 on. Otherwise the
 * controllers of each new fork would write it to every Deployment and ReplicaSet.
 */
import type { KubeObject } from "../../../api/meta.ts";
import { deployments, pods, replicaSets } from "../../../api/resources.ts";
import { controllerOf, type CopiedObjects } from "./copied_objects.ts";

const counted = new WeakMap<KubeObject, KubeObject>();

/** Workloads with pods that are being deleted are left to the controllers. */
export function withTerminatingCounts(objects: CopiedObjects): CopiedObjects {
  const all = new Map(objects);
  let deleting = (objects.get(pods) ?? []).filter(({ metadata }) => metadata.deletionTimestamp);
  for (const resource of [replicaSets, deployments]) {
    const owners = new Set(deleting.map((it) => controllerOf(it)?.uid));
    const isDeleting = ({ metadata }: KubeObject) => owners.has(metadata.uid);
    const given = objects.get(resource);
    if (given !== undefined) {
      all.set(
        resource,
        given.map((it) => isDeleting(it) ? it : withTerminatingCount(it)),
      );
    }
    deleting = given?.filter(isDeleting) ?? [];
  }
  return all;
}

/** The same object for each call with one workload. */
export function withTerminatingCount(workload: KubeObject): KubeObject {
  const { status } = workload;
  if (!status?.observedGeneration || status.terminatingReplicas !== undefined) return workload;
  if (!counted.has(workload)) {
    counted.set(workload, { ...workload, status: { ...status, terminatingReplicas: 0 } });
  }
  return counted.get(workload)!;
}
