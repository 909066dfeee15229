/** Writes one object of a manifest to a fork, as kubectl does. */
import { Buffer } from "node:buffer";
import type { KubeObject, ManagedFieldsEntry } from "../../api/meta.ts";
import { LAST_APPLIED } from "../../api/patch/apply/apply.ts";
import { EMPTY_SET, formatFields, parseFields, union } from "../../api/patch/apply/field_set.ts";
import type { Resource } from "../../api/resource.ts";
import { customResourceDefinitions } from "../../api/resources.ts";
import { encodeUtf8 } from "../../api/text/utf8.ts";
import { storageKey, storagePrefix } from "../../apiserver/registry.ts";
import { type Fork, FORK_USER } from "../fork/fork.ts";
import { decodeEntry, nameOf, objectsOf } from "../fork/image.ts";
import { customResourceOf } from "../fork/import_objects.ts";
import type { Finding } from "../fork/reports.ts";
import { resourceOf } from "../simulation/controllers/timeline.ts";

export interface Applied {
  /** Such as `Deployment shop/web`. */
  readonly object: string;
  readonly key: string;
}

const QUERY = "fieldManager=kubectl&fieldValidation=Strict";
const CREATE = { method: "POST", type: "application/json", query: QUERY };
const APPLY = {
  method: "PATCH",
  type: "application/apply-patch+yaml",
  query: `${QUERY}&force=true`,
};
const TRY_APPLY = { ...APPLY, query: "fieldManager=kubectl&force=true&dryRun=All" };
const MERGE = { method: "PATCH", type: "application/merge-patch+json", query: QUERY };

/** Like `kubectl apply --server-side --force-conflicts`, or `kubectl create` without a name. */
export async function applyObject(
  fork: Fork,
  given: KubeObject,
  fallback: string,
): Promise<Applied | Finding> {
  const { apiVersion = "", kind, metadata } = given;
  // Charts render missing values as null or "".
  const [name, generateName] = [metadata?.name ?? "", metadata?.generateName ?? ""];
  const resource = resourceOf(given) ?? await customResource(fork, given);
  const namespace = resource?.namespaced ? String(metadata?.namespace || fallback) : "";
  const object = `${kind} ${nameOf({ metadata: { namespace, name: name || generateName } })}`;
  if (resource === undefined) {
    return { object, message: `the cluster has no kind ${kind} in version "${apiVersion}"` };
  }
  const parts = [
    ...[resource.group === "" ? "api" : "apis", ...apiVersion.split("/")],
    ...namespace === "" ? [] : ["namespaces", namespace],
    ...name === "" ? [resource.plural] : [resource.plural, name],
  ];
  const path = `/${parts.map(encodeURIComponent).join("/")}`;
  const live = fork.entries.get(storageKey(storagePrefix(resource), namespace, name));
  if (live !== undefined) {
    await adoptClientSideFields(fork, path, decodeEntry(live));
    await switchToRecreate(fork, path, decodeEntry(live), given);
  }
  const { status, answer } = await write(fork, name === "" ? CREATE : APPLY, path, given);
  if (status >= 300) return { object, message: answer.message };
  const key = storageKey(storagePrefix(resource), namespace, answer.metadata.name);
  return { object: `${kind} ${nameOf(answer)}`, key };
}

/**
 * Transfers the fields of a client-side `kubectl apply` to the server-side manager, as kubectl
 * does. Otherwise fields that the manifest no longer has would stay. Defaults stay, as with kubectl.
 */
async function adoptClientSideFields(fork: Fork, path: string, live: KubeObject): Promise<void> {
  const { annotations, managedFields: entries = [] } = live.metadata;
  const isClientSide = (it: ManagedFieldsEntry) =>
    it.operation === "Update" && !it.subresource &&
    JSON.stringify(it.fieldsV1 ?? {}).includes(`"f:${LAST_APPLIED}"`);
  const last = annotations?.[LAST_APPLIED];
  const clientSide = entries.find(isClientSide);
  // `kubectl get -o yaml` omits the managers, and the client-side one also has the defaults.
  const tried = last !== undefined && !entries.some(isOwn)
    ? (await write(fork, TRY_APPLY, path, last)).answer
    : undefined;
  const earlier = tried?.metadata?.managedFields?.find(isOwn) ?? clientSide;
  if (earlier === undefined) return;
  const own = [earlier, ...entries.filter(isOwn)].map((it) =>
    parseFields(it.fieldsV1) ?? EMPTY_SET
  );
  const managedFields = [
    ...entries.filter((it) => it !== clientSide && !isOwn(it)),
    {
      ...earlier,
      manager: "kubectl",
      operation: "Apply",
      fieldsV1: formatFields(own.reduce(union)),
    },
  ];
  await write(fork, MERGE, path, { metadata: { managedFields } });
}

/** A client-side apply removes the defaults of a Deployment's earlier strategy. */
async function switchToRecreate(fork: Fork, path: string, live: KubeObject, given: KubeObject) {
  if (live.kind !== "Deployment" || live.metadata.managedFields?.some(isOwn)) return;
  if (given.spec?.strategy?.type !== "Recreate" || !live.spec.strategy?.rollingUpdate) return;
  await write(fork, MERGE, path, { spec: { strategy: { type: "Recreate", rollingUpdate: null } } });
}

function isOwn({ manager, operation }: ManagedFieldsEntry): boolean {
  return manager === "kubectl" && operation === "Apply";
}

/** @param content an object, or its JSON */
async function write(
  fork: Fork,
  { method, type, query }: typeof CREATE,
  path: string,
  content: unknown,
) {
  const { status, body } = await fork.handle({
    ...{ method, path, query, user: FORK_USER },
    header: (header) => header === "content-type" ? type : undefined,
    body: encodeUtf8(typeof content === "string" ? content : JSON.stringify(content)),
  });
  if (body.kind !== "bytes") throw new Error(`unexpected response to the write of ${path}`);
  return { status, answer: JSON.parse(Buffer.from(body.bytes).toString()) };
}

async function customResource(fork: Fork, object: KubeObject): Promise<Resource | undefined> {
  return objectsOf(await fork.image(), customResourceDefinitions).map(customResourceOf)
    .find((it) => it?.kind === object.kind && object.apiVersion?.startsWith(`${it?.group}/`));
}
