/** Applies the objects that manifests name. */
import type { KubeObject } from "../../api/meta.ts";
import { isObject } from "../../api/patch/merge_patch.ts";
import type { Resource } from "../../api/resource.ts";
import { customResourceDefinitions, jobs } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client, ObjectName } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { HELM_API, HELM_CHART_DEFINITION } from "../helm/helm_chart.ts";
import { findHeld } from "./held_data.ts";
import { isFromManifest, MANAGER } from "./managers.ts";
import { typeOf } from "./object_reference.ts";
import { strategyPatch, withoutRepeats } from "./tolerated_forms.ts";

const MERGE = "application/merge-patch+json";

/** Error for an object that can't be sent to the API server. */
export class Unusable extends Error {}

/** Error for a kind that the cluster does not serve, or not yet. */
export class UnknownKind extends Unusable {}

interface ApplyOptions {
  /** Called for each part of the object that is ignored, and if the object is replaced. */
  readonly warn: (message: string) => void;
  readonly dryRun: boolean;
}

/** Errors: rejects with Unusable or ApiError. */
export async function applyObject(
  client: Client,
  object: KubeObject,
  options: ApplyOptions,
): Promise<KubeObject> {
  const { apiVersion = "", kind = "", metadata } = object;
  if (![kind, apiVersion].every((one) => typeof one === "string" && one !== "")) {
    throw new Unusable("it needs apiVersion and kind");
  }
  if (typeof metadata?.name !== "string") throw new Unusable("it needs metadata.name");
  if (typeof (metadata.namespace ?? "") !== "string") {
    throw new Unusable("metadata.namespace must be a string; put it in quotes");
  }
  if (apiVersion === HELM_API) {
    await apply(client, customResourceDefinitions, HELM_CHART_DEFINITION);
  }
  const resource = await findServedKind(client, { apiVersion, kind });
  if (resource === undefined) {
    throw new UnknownKind(`the cluster has no kind ${kind} of ${apiVersion}`);
  }
  const place = resource.namespaced ? { namespace: metadata.namespace || "default" } : {};
  const placed = { ...withoutStringData(object), metadata: { ...metadata, ...place } };
  return await applyTolerantly(client, resource, placed, options);
}

/** An apply does not own the keys that `stringData` writes, so a removed one would stay. */
function withoutStringData(object: KubeObject): KubeObject {
  const { stringData, ...rest } = object;
  if (typeOf(object) !== "/Secret" || !isObject(stringData) || !isObject(rest.data ?? {})) {
    return object;
  }
  const texts = Object.entries(stringData);
  // The API server names an invalid value.
  if (texts.some(([, text]) => typeof text !== "string")) return object;
  const encoded = texts.map(([key, text]) => [key, new TextEncoder().encode(`${text}`).toBase64()]);
  return { ...rest, data: { ...rest.data, ...Object.fromEntries(encoded) } };
}

/** Also accepts the forms and edits that k3s accepts, and server-side apply does not. */
async function applyTolerantly(
  client: Client,
  resource: Resource,
  object: KubeObject,
  options: ApplyOptions,
): Promise<KubeObject> {
  const { dryRun, warn } = options;
  try {
    return await apply(client, resource, object, dryRun);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const { object: tidied, warnings } = withoutRepeats(object, error.message);
    warnings.forEach((warning) => warn(warning));
    if (warnings.length > 0) return await applyTolerantly(client, resource, tidied, options);
    const target = { namespace: object.metadata.namespace, name: object.metadata.name! };
    const body = strategyPatch(object, error.message);
    const isChangedJob = resource === jobs && error.message.includes("field is immutable");
    const uid = isChangedJob ? await replaceableJob(client, target) : undefined;
    if (body === null && uid === undefined) throw error;
    // The old version stays if the new one has another problem.
    await client.create(resource, structuredClone(object), { dryRun: true }).catch((error) => {
      if (!(error instanceof ApiError && error.reason === "AlreadyExists")) throw error;
    });
    if (dryRun) return object;
    if (body !== null) await patchUnowned(client, resource, target, body);
    else {
      const preconditions = { uid };
      await client.delete(jobs, target, { propagationPolicy: "Background", preconditions });
      warn("replaced, because an immutable field was changed");
    }
    return await apply(client, resource, object);
  }
}

/** @returns its UID, unless it belongs to a user or owns data */
async function replaceableJob(client: Client, target: ObjectName): Promise<string | undefined> {
  const job = await client.get(jobs, target);
  const { uid } = job.metadata;
  return isFromManifest(job) && !(await findHeld(client)).has(uid!) ? uid : undefined;
}

/** A patch would own its fields, which would then stay after their removal from the file. */
export async function patchUnowned(
  client: Client,
  resource: Resource,
  target: ObjectName,
  body: object,
): Promise<void> {
  const patched = await client.patch(resource, target, { type: MERGE, body }, {
    fieldManager: MANAGER,
  });
  const managedFields = patched.metadata.managedFields
    ?.filter(({ manager, operation }) => manager !== MANAGER || operation === "Apply");
  await client.patch(resource, target, { type: MERGE, body: { metadata: { managedFields } } });
}

async function apply(
  client: Client,
  resource: Resource,
  object: KubeObject,
  dryRun = false,
): Promise<KubeObject> {
  const { name, namespace } = object.metadata;
  const patch = { type: "application/apply-patch+yaml", body: object } as const;
  const target = { name: name!, ...(namespace === undefined ? {} : { namespace }) };
  return await client.patch(resource, target, patch, {
    fieldManager: MANAGER,
    force: true,
    dryRun,
  });
}
