/** Removes the objects and fields that an earlier revision of a release has left. */
import type { KubeObject } from "../../api/meta.ts";
import { findResource } from "../../api/resources.ts";
import { mustTypeInfo } from "../../api/schema/fields.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { deleteObject, findObject, isFromManifest } from "../manifests/cluster_objects.ts";
import { findUserOfPart } from "../manifests/dependents.ts";
import { formatReference, identityOf, type ObjectReference } from "../manifests/plan_manifests.ts";
import { parseInSlices } from "../manifests/read_manifests.ts";
import {
  type HelmChart,
  isKeptByPolicy,
  isPartOf,
  namespaceOf,
  ownershipOf,
  releaseOf,
} from "./helm_chart.ts";
import { markKeptPart } from "./kept_parts.ts";
import { patchBetween } from "./plan_patch.ts";
import type { Undo } from "./plan_release.ts";

interface Deps {
  readonly client: Client;
  readonly warn: (message: string) => void;
}

interface Part {
  readonly reference: ObjectReference;
  readonly object: KubeObject;
}

/**
 * Changes only objects that carry the annotations of the chart's release, and deletes no data that
 * is in use.
 * @returns the changes that the API server has rejected
 */
export async function undoRevision(
  { deletes, from, patches, to }: Undo,
  chart: HelmChart,
  { client, warn }: Deps,
): Promise<readonly string[]> {
  const [before, after] = [documentsOf(from), documentsOf(to)];
  const old = await partsOf(before.difference(after), chart, client);
  if (typeof old !== "string" && old.size === 0) return [];
  const now = await partsOf(after.difference(before), chart, client);
  if (typeof old === "string" || typeof now === "string") {
    // helm reads more forms of YAML, and the release itself is in order.
    const problem = typeof old === "string" ? old : now;
    warn(`objects of a failed revision might remain, because a manifest is unreadable: ${problem}`);
    return [];
  }
  const remaining = deletes ? await objectsOf(after, chart) : [];
  const problems: string[] = [];
  for (const [identity, { object, reference }] of old) {
    const next = now.get(identity);
    try {
      const live = await findObject(client, reference);
      if (live === null || !isPartOf(live, chart)) continue;
      if (next !== undefined) {
        if (patches) await patch(object, next, live, client);
      } else if (deletes && !isKeptByPolicy(live) && !isFromManifest(live)) {
        const user = await findUserOfPart({ ...live, ...reference }, chart, remaining, client);
        if (user === null) await deleteObject(client, { ...reference, uid: live.metadata.uid });
        else await keep(reference, user, chart, { client, warn });
      }
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const { kind, name } = reference;
      problems.push(`${kind} ${name} still has the state of an earlier revision: ${error.message}`);
    }
  }
  return problems;
}

async function keep(
  reference: ObjectReference,
  user: string,
  chart: HelmChart,
  { client, warn }: Deps,
): Promise<void> {
  const part = formatReference(reference);
  warn(`${part} of an earlier revision stays for ${user}`);
  const reason = `left by an earlier revision of Helm release ${releaseOf(chart)}, for ${user}`;
  await markKeptPart(reference, reason, client).catch((error) => {
    if (!(error instanceof ApiError)) throw error;
    // The release itself is in order.
    warn(`balsa status can't list ${part}, because its label is rejected: ${error.message}`);
  });
}

/** Those that are equal in two revisions need no change. */
function documentsOf(manifest: string): ReadonlySet<string> {
  return new Set(manifest.split(/^---[ \t]*\r?\n/m));
}

/** Leaves out a document that can't be parsed. */
async function objectsOf(
  documents: ReadonlySet<string>,
  chart: HelmChart,
): Promise<readonly KubeObject[]> {
  const all: KubeObject[] = [];
  for (const document of documents) {
    for (const { object, reference } of (await parseInSlices("manifest", document)).objects) {
      const namespace = object.metadata?.namespace || namespaceOf(chart);
      all.push({ ...object, metadata: { name: reference.name, namespace } });
    }
  }
  return all;
}

/** @returns the objects as helm applies them, by identity; or why they can't be parsed */
async function partsOf(
  documents: ReadonlySet<string>,
  chart: HelmChart,
  client: Client,
): Promise<ReadonlyMap<string, Part> | string> {
  const { objects, problem } = await parseInSlices("manifest", [...documents].join("\n---\n"));
  if (problem !== "") return problem;
  const parts = new Map<string, Part>();
  const { annotations, labels } = ownershipOf(chart);
  for (const { object, reference: written } of objects) {
    const resource = await findServedKind(client, written);
    if (resource === undefined || written.name === "") continue;
    const namespace = resource.namespaced ? object.metadata.namespace || namespaceOf(chart) : "";
    const reference = { ...written, namespace };
    const metadata = {
      annotations: { ...object.metadata.annotations, ...annotations },
      labels: { ...object.metadata.labels, ...labels },
    };
    parts.set(identityOf(reference), { reference, object: { ...object, metadata } });
  }
  return parts;
}

async function patch(
  from: KubeObject,
  { object, reference }: Part,
  live: KubeObject,
  client: Client,
): Promise<void> {
  const resource = (await findServedKind(client, reference))!;
  const isBuiltIn = findResource(resource.group, resource.version, resource.plural) !== undefined;
  const info = isBuiltIn ? mustTypeInfo(resource.typeName) : undefined;
  const body = patchBetween(from, object, info, live);
  if (Object.keys(body).length === 0) return;
  const type = isBuiltIn
    ? "application/strategic-merge-patch+json"
    : "application/merge-patch+json";
  const target = { name: reference.name, namespace: reference.namespace || undefined };
  await client.patch(resource, target, { type, body }, { fieldManager: "helm" });
}
