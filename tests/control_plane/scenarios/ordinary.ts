/** Ordinary work, which trouble with other objects or kinds must not delay. */
import type { KubeObject } from "../../../agents/api/meta.ts";
import {
  deployments,
  namespaces,
  pods,
  resourceQuotas,
  secrets,
  serviceAccounts,
} from "../../../agents/api/resources.ts";
import type { SimRandom } from "../../sim/world/random.ts";
import type { Task, Tenant } from "./tenant.ts";

export function ordinaryWork(random: SimRandom): Task[] {
  const policy = random.pick(["Background", "Foreground"] as const);
  const isFree = async (tenant: Tenant) =>
    (await tenant.find(resourceQuotas, "pods"))?.status?.used?.pods === "0";
  return [
    {
      label: "a new quota gets its status",
      run: (tenant) =>
        tenant.create(resourceQuotas, {
          metadata: { name: "pods" },
          spec: { hard: { pods: "9" } },
        }),
      isDone: isFree,
    },
    deploy(),
    {
      label: `the deletion of a Deployment (${policy}) frees its quota`,
      run: (tenant) => tenant.delete(deployments, "app", policy),
      isForeground: policy === "Foreground",
      isDone: async (tenant) => await isUndeployed(tenant) && await isFree(tenant),
    },
  ];
}

/** @param ownerOf absent = the Deployment has no owner */
export function deploy(ownerOf?: (tenant: Tenant) => Promise<KubeObject>): Task {
  return {
    label: "a new Deployment becomes available",
    run: async (tenant) => {
      const labels = { app: "app" };
      const template = { metadata: { labels }, spec: tenant.site.podSpec };
      await tenant.create(deployments, {
        metadata: { name: "app", ...(ownerOf && ownedBy(await ownerOf(tenant))) },
        spec: { selector: { matchLabels: labels }, template },
      });
    },
    isDone: async (tenant) =>
      (await tenant.find(deployments, "app"))?.status?.availableReplicas === 1,
  };
}

export async function isUndeployed(tenant: Tenant): Promise<boolean> {
  return await tenant.lacks(deployments, "app") && await tenant.count(pods) === 0;
}

/** The namespace itself remains while any kind of the cluster can't be listed. */
export const deleteNamespace: Task = {
  label: "a deleted namespace loses its objects",
  run: async (tenant) => {
    await tenant.create(secrets, { metadata: { name: "last" } });
    await tenant.delete(namespaces, tenant.namespace);
  },
  isDone: async (tenant) =>
    await isUndeployed(tenant) && await tenant.lacks(secrets, "last") &&
    await tenant.lacks(serviceAccounts, "default"),
};

export function ownedBy({ apiVersion, kind, metadata }: KubeObject): KubeObject["metadata"] {
  const owner = { apiVersion: apiVersion!, kind: kind!, name: metadata.name!, uid: metadata.uid! };
  return { ownerReferences: [{ ...owner, blockOwnerDeletion: true }] };
}
