/** Applies, finds and deletes the objects that manifests name. */
import type { KubeObject } from "../../api/meta.ts";
import { isObject } from "../../api/patch/merge_patch.ts";
import type { Resource } from "../../api/resource.ts";
import { customResourceDefinitions, findResource, jobs } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import { parseMillis } from "../../api/time.ts";
import type { Client, ObjectName } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { HELM_API, HELM_CHART_DEFINITION, releaseOf } from "../helm/helm_chart.ts";
import { CHART, type ObjectReference, typeOf } from "./plan_manifests.ts";
import { strategyPatch, withoutStrays } from "./tolerated_forms.ts";

const MANAGER = "balsa-manifests";
const MERGE = "application/merge-patch+json";

/** Error for an object that can't be sent to the API server. */
export class Unusable extends Error {}

interface ApplyOptions {
  /** Called for each part of the object that is ignored, and if the object is replaced. */
  readonly warn: (message: string) => void;
  /** UID of the Job that an earlier version of the manifest has created. */
  readonly replaces?: string;
}

/** @returns the object with the namespace that it has in the cluster. Errors: rejects with Unusable or ApiError. */
export async function applyObject(
  client: Client,
  object: KubeObject,
  options: ApplyOptions,
): Promise<ObjectReference> {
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
  const resource = await resourceOf(client, { apiVersion, kind });
  const { name } = metadata;
  const namespace = resource.namespaced ? metadata.namespace ?? "default" : "";
  const place = namespace === "" ? {} : { namespace };
  // Read first, so that a concurrent change of the definition is noticed later.
  const definition = await definitionOf(client, resource);
  const { applied, ignored } = await applyTolerantly(client, resource, {
    ...withoutStringData(object),
    metadata: { ...metadata, ...place },
  }, options);
  const { creationTimestamp, uid } = applied.metadata;
  const reference = { apiVersion, kind, namespace, name, uid };
  for (const warning of ignored) options.warn(warning);
  return {
    ...reference,
    ...ignored.length > 0 && { ignored, definition },
    ...typeOf(reference) === CHART &&
      { chart: { release: releaseOf(applied), createdMillis: parseMillis(creationTimestamp) } },
  };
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

/** True if a custom resource has lost fields that its definition might have by now. */
export async function hasNewDefinition(
  client: Client,
  reference: ObjectReference,
): Promise<boolean> {
  if (reference.definition === undefined) return false;
  const resource = await findServedKind(client, reference);
  return resource !== undefined && await definitionOf(client, resource) !== reference.definition;
}

/** @returns its UID and generation; undefined for a built-in kind */
async function definitionOf(
  client: Client,
  { group, plural, version }: Resource,
): Promise<string | undefined> {
  if (findResource(group, version, plural) !== undefined) return undefined;
  const { metadata } = await client.get(customResourceDefinitions, { name: `${plural}.${group}` });
  return `${metadata.uid}/${metadata.generation}`;
}

/** Also accepts the forms and edits that k3s accepts, and server-side apply does not. */
async function applyTolerantly(
  client: Client,
  resource: Resource,
  object: KubeObject,
  options: ApplyOptions,
): Promise<{ readonly applied: KubeObject; readonly ignored: readonly string[] }> {
  try {
    return { applied: await apply(client, resource, object), ignored: [] };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const { object: tidied, warnings } = withoutStrays(object, error.message);
    if (warnings.length > 0) {
      const { applied, ignored } = await applyTolerantly(client, resource, tidied, options);
      return { applied, ignored: [...ignored, ...warnings] };
    }
    const { replaces: uid } = options;
    const body = strategyPatch(object, error.message);
    const isChangedJob = resource === jobs && error.message.includes("field is immutable");
    if (body === null && !(isChangedJob && uid !== undefined)) throw error;
    // The old version stays if the new one has another problem.
    await client.create(resource, structuredClone(object), { dryRun: true }).catch((error) => {
      if (!(error instanceof ApiError && error.reason === "AlreadyExists")) throw error;
    });
    const target = { namespace: object.metadata.namespace, name: object.metadata.name! };
    if (body !== null) await patchUnowned(client, resource, target, body);
    else {
      await client.delete(jobs, target, {
        propagationPolicy: "Background",
        preconditions: { uid },
      });
      options.warn("replaced, because an immutable field was changed");
    }
    return { applied: await apply(client, resource, object), ignored: [] };
  }
}

/** A patch would own its fields, which would then stay after their removal from the file. */
async function patchUnowned(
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

export async function apply(
  client: Client,
  resource: Resource,
  object: KubeObject,
): Promise<KubeObject> {
  const { name, namespace } = object.metadata;
  const patch = { type: "application/apply-patch+yaml", body: object } as const;
  const target = { name: name!, ...(namespace === undefined ? {} : { namespace }) };
  return await client.patch(resource, target, patch, { fieldManager: MANAGER, force: true });
}

/** Errors: rejects with Unusable if the cluster does not serve the kind, or not yet. */
async function resourceOf(
  client: Client,
  { apiVersion, kind }: Pick<ObjectReference, "apiVersion" | "kind">,
): Promise<Resource> {
  const found = await findServedKind(client, { apiVersion, kind });
  if (found === undefined) throw new Unusable(`the cluster has no kind ${kind} of ${apiVersion}`);
  return found;
}

/**
 * @param resource of the reference, if it is known; finding a custom one lists all definitions
 * @returns null if it no longer exists, or was replaced by another client
 */
export async function findObject(
  client: Client,
  reference: ObjectReference,
  resource?: Resource,
): Promise<KubeObject | null> {
  try {
    const found = await client.get(
      resource ?? await resourceOf(client, reference),
      targetOf(reference),
    );
    return (reference.uid ?? found.metadata.uid) === found.metadata.uid ? found : null;
  } catch (error) {
    if (isGone(error)) return null;
    throw error;
  }
}

/** @returns those that a manifest has been applied to, as `applyObject` would have returned them */
export async function findApplied(
  client: Client,
  references: readonly ObjectReference[],
): Promise<readonly ObjectReference[]> {
  const applied: ObjectReference[] = [];
  for (const written of references) {
    const resource = await findServedKind(client, written);
    if (resource === undefined) continue;
    const reference = { ...written, namespace: resource.namespaced ? written.namespace : "" };
    const found = await findObject(client, reference, resource).catch((error) => {
      // The name can be invalid.
      if (error instanceof ApiError && error.status.code! < 500) return null;
      throw error;
    });
    if (found && isFromManifest(found)) applied.push({ ...reference, uid: found.metadata.uid });
  }
  return applied;
}

export function isFromManifest({ metadata }: KubeObject): boolean {
  return metadata.managedFields?.some(({ manager }) => manager === MANAGER) ?? false;
}

/** @returns false if `findObject` returns null */
export async function deleteObject(client: Client, reference: ObjectReference): Promise<boolean> {
  const found = await findObject(client, reference);
  if (found === null) return false;
  try {
    const preconditions = { uid: found.metadata.uid! };
    const options = { propagationPolicy: "Background", preconditions } as const;
    await client.delete(await resourceOf(client, reference), targetOf(reference), options);
    return true;
  } catch (error) {
    if (isGone(error) || (error instanceof ApiError && error.reason === "Conflict")) return false;
    throw error;
  }
}

function targetOf({ name, namespace }: ObjectReference) {
  return namespace === "" ? { name } : { name, namespace };
}

function isGone(error: unknown): boolean {
  return error instanceof Unusable || (error instanceof ApiError && error.reason === "NotFound");
}
