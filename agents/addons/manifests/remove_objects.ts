/** Performs `planRemoval`, for manifests and charts. */
import type { KubeObject } from "../../api/meta.ts";
import {
  cronJobs,
  daemonSets,
  deployments,
  jobs,
  pods,
  secrets,
  statefulSets,
} from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { releaseOfPart } from "../helm/helm_chart.ts";
import { findHeld, listLive } from "./held_data.ts";
import { isFromManifest } from "./managers.ts";
import { NEEDED_BY, planRemoval, PROTECTED, type Removal } from "./plan_removal.ts";

const WORKLOADS = [cronJobs, daemonSets, deployments, jobs, pods, statefulSets];

type Texts = Readonly<Record<string, string | null>>;

/**
 * Marks what stays, and deletes nothing.
 * @param origin the file or release that the objects leave
 * Errors: rejects with ApiError.
 */
export async function prepareRemoval(
  objects: readonly KubeObject[],
  origin: string,
  client: Client,
): Promise<Removal> {
  const leaving = objects.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const held = leaving.length === 0 ? new Map() : await findHeld(client);
  const state = { leaving, held, workloads: [] as KubeObject[], secrets: [] as KubeObject[] };
  for (const namespace of new Set(leaving.flatMap(({ metadata }) => metadata.namespace ?? []))) {
    const found = await listLive(client, secrets, { namespace, labelSelector: "owner!=helm" });
    state.secrets.push(...found.filter((one) => isFromManifest(one) || releaseOfPart(one)));
    for (const resource of found.length === 0 ? [] : WORKLOADS) {
      // The pods of a replaced template still refer to its Secrets.
      const all = await listLive(client, resource, { namespace });
      state.workloads.push(...all.filter((x) => resource !== pods || !x.metadata.ownerReferences));
    }
  }
  const removal = planRemoval(state);
  for (const [secret, uids] of removal.needed) {
    await mark(secret, { [NEEDED_BY]: uids }, {}, client);
  }
  for (const one of removal.kept) {
    await mark(one, { [PROTECTED]: origin }, { [PROTECTED]: "true" }, client);
  }
  return removal;
}

/** Sets annotations and labels, unless the object has them. Errors: rejects with ApiError. */
export async function mark(
  object: KubeObject,
  annotations: Texts,
  labels: Texts,
  client: Client,
): Promise<void> {
  const has = (wanted: Texts, now: Texts = {}) =>
    Object.entries(wanted).every(([name, value]) => (now[name] ?? null) === value);
  if (has(annotations, object.metadata.annotations) && has(labels, object.metadata.labels)) return;
  const { name = "", namespace } = object.metadata;
  await client.patch((await findServedKind(client, object))!, { name, namespace }, {
    type: "application/merge-patch+json",
    body: { metadata: { annotations, labels } },
  }, { fieldManager: "balsa" });
}

/** Errors: rejects with ApiError, unless the object no longer exists. */
export async function deleteObject(object: KubeObject, client: Client): Promise<void> {
  const { name = "", namespace, uid } = object.metadata;
  const options = { propagationPolicy: "Background", preconditions: { uid } } as const;
  const resource = (await findServedKind(client, object))!;
  await client.delete(resource, { name, namespace }, options).catch((error) => {
    if (!(error instanceof ApiError && ["Conflict", "NotFound"].includes(error.reason!))) {
      throw error;
    }
  });
}
