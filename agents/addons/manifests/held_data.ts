/** Finds objects, and the data that their deletion would delete. */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { apiVersionOf } from "../../api/resource_names.ts";
import {
  customResourceDefinitions,
  namespaces,
  persistentVolumeClaims,
  persistentVolumes,
  statefulSets,
} from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import type { ObjectReference } from "./object_reference.ts";
import { hasTemplateOf, type Holder } from "./plan_removal.ts";

const DATA = [persistentVolumeClaims, persistentVolumes, namespaces, customResourceDefinitions];

/** Finds an object, with its `apiVersion` and `kind`; null = it or its kind does not exist. */
export type Find = (reference: ObjectReference) => Promise<KubeObject | null>;

/** It remembers the kinds, because finding a custom one lists all definitions. */
export function finderOf(client: Client): Find {
  const resources = new Map<string, Resource | undefined>();
  return async ({ apiVersion, kind, name, namespace }) => {
    const type = `${apiVersion} ${kind}`;
    if (!resources.has(type)) {
      resources.set(type, await findServedKind(client, { apiVersion, kind }));
    }
    const resource = resources.get(type);
    if (resource === undefined || name === "") return null;
    try {
      const target = resource.namespaced ? { name, namespace } : { name };
      return { ...await client.get(resource, target), apiVersion, kind };
    } catch (error) {
      // The name can be invalid.
      if (error instanceof ApiError && [400, 404].includes(error.status.code!)) return null;
      throw error;
    }
  };
}

/** Lists the objects that are not being deleted, with their `apiVersion` and `kind`. */
export async function listLive(
  client: Client,
  resource: Resource,
  options: Parameters<Client["list"]>[1] = {},
): Promise<readonly KubeObject[]> {
  const { items } = await client.list(resource, options);
  return items.filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map((one) => ({ ...one, apiVersion: apiVersionOf(resource), kind: resource.kind }));
}

/**
 * @param labelSelector of the data
 * @returns all data and its direct and indirect owners, by UID
 * Errors: rejects with ApiError.
 */
export async function findHeld(
  client: Client,
  labelSelector?: string,
): Promise<ReadonlyMap<string, Holder>> {
  const find = finderOf(client);
  const held = new Map<string, Holder>();
  // By default a StatefulSet doesn't own its claims, but its operator has their password.
  const sets = (await listLive(client, statefulSets)).filter((x) => x.metadata.ownerReferences);
  for (const resource of DATA) {
    for (const data of await listLive(client, resource, { labelSelector })) {
      // A set ends a cycle of owners, and its iteration includes what is added meanwhile.
      const uids = new Set([data.metadata.uid!]);
      if (!held.has(data.metadata.uid!)) held.set(data.metadata.uid!, { object: data, data: [] });
      for (const uid of uids) {
        const holder = held.get(uid)!;
        holder.data.push(data);
        const { namespace = "", ownerReferences = [] } = holder.object?.metadata ?? {};
        const ofSets = sets.filter((set) => holder.object === data && hasTemplateOf(set, data))
          .flatMap(({ metadata }) => metadata.ownerReferences!);
        for (const owner of [...ownerReferences, ...ofSets]) {
          const object = held.get(owner.uid)?.object ?? await find({ ...owner, namespace });
          if (isEphemeral(data, object)) continue;
          const isSame = object?.metadata.uid === owner.uid;
          if (!held.has(owner.uid)) {
            held.set(owner.uid, { object: isSame ? object : null, data: [] });
          }
          uids.add(owner.uid);
        }
      }
    }
  }
  return held;
}

/** The claim of a pod's `ephemeral` volume is scratch space, which each rollout deletes. */
function isEphemeral({ metadata }: KubeObject, owner: KubeObject | null): boolean {
  const volumes: readonly { name: string; ephemeral?: object }[] = owner?.spec?.volumes ?? [];
  return owner?.kind === "Pod" &&
    volumes.some((one) => one.ephemeral && metadata.name === `${owner.metadata.name}-${one.name}`);
}
