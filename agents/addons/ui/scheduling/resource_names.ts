/**
 * The names of resources that the scheduler reads. Replaces `api/resources.ts` in the bundle for
 * browsers, where its defaults and validation would be most of the code.
 */
import type { Resource } from "../../../api/resource.ts";

const KINDS: Readonly<Record<string, string>> = {
  replicationcontrollers: "ReplicationController",
  replicasets: "ReplicaSet",
  statefulsets: "StatefulSet",
};

export function findResource(group: string, version: string, plural: string): Resource {
  return { group, version, plural, kind: KINDS[plural] } as Resource;
}

export const deviceClasses = findResource("resource.k8s.io", "v1", "deviceclasses");
export const deviceTaintRules = findResource("resource.k8s.io", "v1", "devicetaintrules");
export const leases = findResource("coordination.k8s.io", "v1", "leases");
export const namespaces = findResource("", "v1", "namespaces");
export const nodeMetrics = findResource("metrics.k8s.io", "v1beta1", "nodes");
export const nodes = findResource("", "v1", "nodes");
export const podGroups = findResource("scheduling.k8s.io", "v1beta1", "podgroups");
export const pods = findResource("", "v1", "pods");
export const resourceClaims = findResource("resource.k8s.io", "v1", "resourceclaims");
export const resourceSlices = findResource("resource.k8s.io", "v1", "resourceslices");
