/** Marks and finds the objects of earlier revisions that stay, because deleting them loses data. */
import type { KubeObject } from "../../api/meta.ts";
import {
  customResourceDefinitions,
  namespaces,
  persistentVolumeClaims,
  persistentVolumes,
  secrets,
} from "../../api/resources.ts";
import type { Client } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { isFromManifest } from "../manifests/cluster_objects.ts";
import { formatReference, type ObjectReference } from "../manifests/plan_manifests.ts";
import { parseInSlices } from "../manifests/read_manifests.ts";
import { decode, revisionsOf } from "./revisions.ts";

/** Label of such an object, and annotation with the reason. Its revision does not stay. */
const KEPT = "balsa.dev/helm-kept";
/** Those for which `findUserOfPart` can find a user. */
const RESOURCES = [
  namespaces,
  persistentVolumeClaims,
  persistentVolumes,
  customResourceDefinitions,
  secrets,
];

/** Errors: rejects with ApiError. */
export async function markKeptPart(
  reference: ObjectReference,
  reason: string,
  client: Client,
): Promise<void> {
  const resource = (await findServedKind(client, reference))!;
  const target = { name: reference.name, namespace: reference.namespace || undefined };
  const body = { metadata: { labels: { [KEPT]: "true" }, annotations: { [KEPT]: reason } } };
  await client.patch(resource, target, { type: "application/merge-patch+json", body });
}

/**
 * Leaves out those that a manifest or a release has again.
 * @returns each as `KIND NAMESPACE/NAME`
 * Errors: rejects with ApiError or UnreadableRevision.
 */
export async function listKeptParts(
  client: Client,
): Promise<readonly (readonly [object: string, reason: string])[]> {
  const entries: [string, string][] = [];
  for (const resource of RESOURCES) {
    const { kind } = resource;
    for (const one of (await client.list(resource, { labelSelector: KEPT })).items) {
      if (isFromManifest(one) || await isInRelease({ ...one, kind }, client)) continue;
      const { annotations, name = "", namespace = "" } = one.metadata;
      entries.push([formatReference({ kind, name, namespace }), annotations?.[KEPT] ?? "unknown"]);
    }
  }
  return entries;
}

async function isInRelease({ kind, metadata }: KubeObject, client: Client): Promise<boolean> {
  const name = metadata.annotations?.["meta.helm.sh/release-name"];
  const namespace = metadata.annotations?.["meta.helm.sh/release-namespace"];
  if (!name || !namespace) return false;
  const labelSelector = `${revisionsOf(name)},status=deployed`;
  for (const revision of (await client.list(secrets, { namespace, labelSelector })).items) {
    const { objects } = await parseInSlices("manifest", decode(revision).manifest ?? "");
    const isNamed = objects.some(({ object, reference }) =>
      reference.kind === kind && reference.name === metadata.name &&
      [undefined, object.metadata.namespace || namespace].includes(metadata.namespace)
    );
    if (isNamed) return true;
  }
  return false;
}
