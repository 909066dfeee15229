/** The objects of Helm releases: finds them, and keeps helm from deleting those that must stay. */
import type { KubeObject } from "../../api/meta.ts";
import { secrets } from "../../api/resources.ts";
import type { Client } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { patchUnowned } from "../manifests/apply_objects.ts";
import { finderOf, findHeld, listLive } from "../manifests/held_data.ts";
import {
  identitiesOf,
  identityOf,
  mightName,
  type ObjectReference,
  referenceTo,
} from "../manifests/object_reference.ts";
import type { ManifestObject } from "../manifests/plan_manifests.ts";
import { hasKeepPolicy, POLICY } from "../manifests/plan_removal.ts";
import { parseInSlices } from "../manifests/read_manifests.ts";
import { prepareRemoval } from "../manifests/remove_objects.ts";
import {
  type HelmChart,
  isPartOf,
  isUnmanaged,
  namespaceOf,
  originOf,
  releaseOf,
  releaseOfPart,
} from "./helm_chart.ts";
import {
  decode,
  encode,
  inOrder,
  isDeployed,
  type Revision,
  revisionsOf,
  statusOf,
} from "./revisions.ts";

/** A document of a manifest. helm reads more forms of YAML than Balsa. */
interface Document {
  readonly text: string;
  readonly objects: readonly ManifestObject[];
  readonly isReadable: boolean;
}

export function splitDocuments(manifest: string): readonly string[] {
  return manifest.split(/^---[ \t]*\r?\n/m);
}

/** @param namespace of the release, for objects without one */
export async function parseDocuments(
  texts: Iterable<string>,
  namespace: string,
): Promise<readonly Document[]> {
  const documents: Document[] = [];
  for (const text of texts) {
    const { objects, problem } = await parseInSlices("manifest", text);
    const placed = objects.map((one) => {
      const isSet = one.reference.namespace === "" || one.object.metadata?.namespace;
      return isSet ? one : { ...one, reference: { ...one.reference, namespace } };
    });
    documents.push({ text, objects: placed, isReadable: problem === "" });
  }
  return documents;
}

/** The documents of the revisions whose objects can exist, with those of their hooks. */
async function readRelease(release: string, client: Client) {
  const [namespace, name] = release.split("/");
  const { items } = await client.list(secrets, { namespace, labelSelector: revisionsOf(name) });
  const revisions = inOrder(items).filter((one, at) =>
    statusOf(one) !== "superseded" || at === items.length - 1
  );
  const texts = revisions.map(decode).flatMap(({ hooks, manifest = "" }) => [
    ...splitDocuments(manifest),
    // The hooks of an installation that has not succeeded must run again.
    ...(isDeployed(items) ? hooks ?? [] : []).map((one) => one.manifest),
  ]);
  return { documents: await parseDocuments(new Set(texts), namespace), last: revisions.at(-1) };
}

/**
 * @returns checks whether the release that an object names still has it
 * Errors: that check rejects with ApiError or UnreadableRevision.
 */
export function releaseReader(client: Client): (object: KubeObject) => Promise<boolean> {
  const releases = new Map<string, readonly Document[]>();
  return async (object) => {
    const release = releaseOfPart(object);
    if (release === undefined) return false;
    if (!releases.has(release)) {
      releases.set(release, (await readRelease(release, client)).documents);
    }
    return releases.get(release)!.some((one) => isIn(one, referenceTo(object)));
  };
}

function isIn({ isReadable, objects, text }: Document, wanted: ObjectReference): boolean {
  if (!isReadable) return text.includes(wanted.kind) && mightName(text, wanted);
  return objects.some(({ reference }) =>
    reference.name === wanted.name && identitiesOf(reference).includes(identityOf(wanted))
  );
}

/**
 * Gives `POLICY` to each object that must stay if it leaves the release. An upgrade reads it from
 * the object, an uninstallation only from the last revision.
 * @returns these objects
 * Errors: rejects with ApiError or UnreadableRevision.
 */
export async function protectRelease(
  chart: HelmChart,
  client: Client,
): Promise<readonly KubeObject[]> {
  if (isUnmanaged(chart)) return [];
  const { documents, last } = await readRelease(releaseOf(chart), client);
  if (last === undefined) return [];
  const parts = await findParts(documents, chart, client);
  const { kept, released } = await prepareRemoval(parts, originOf(chart), client);
  const staying = [...kept, ...released.map(({ object }) => object)]
    .filter((one) => parts.includes(one));
  // Helm 4 reports a conflict if the chart has another value, and someone owns this one.
  const body = { metadata: { annotations: { [POLICY]: "keep" } } };
  for (const one of staying.filter((one) => !hasKeepPolicy(one))) {
    const { name = "", namespace } = one.metadata;
    await patchUnowned(client, (await findServedKind(client, one))!, { name, namespace }, body);
  }
  await keepInRevision(last, staying.map(referenceTo), client);
  return staying;
}

async function findParts(
  documents: readonly Document[],
  chart: HelmChart,
  client: Client,
): Promise<readonly KubeObject[]> {
  const find = finderOf(client);
  const parts: (KubeObject | null)[] = [];
  for (const { reference } of documents.flatMap(({ objects }) => objects)) {
    parts.push(await find(reference));
  }
  if (documents.some(({ isReadable }) => !isReadable)) {
    const candidates = [
      ...[...(await findHeld(client)).values()].map(({ object }) => object),
      ...await listLive(client, secrets, { namespace: namespaceOf(chart) }),
    ];
    parts.push(...candidates.filter((one) => one !== null && isPartOf(one, chart)));
  }
  return [...new Map(parts.filter((one) => one !== null).map((x) => [x.metadata.uid, x])).values()];
}

async function keepInRevision(
  revision: Revision,
  staying: readonly ObjectReference[],
  client: Client,
): Promise<void> {
  if (staying.length === 0) return;
  const release = decode(revision);
  const texts = splitDocuments(release.manifest ?? "");
  const documents = await parseDocuments(texts, revision.metadata.namespace!);
  const manifest = documents.flatMap((document) => {
    const stays = (part: Document) => staying.some((one) => isIn(part, one));
    const isMarked = document.isReadable && document.objects.every((x) => hasKeepPolicy(x.object));
    if (isMarked || !stays(document)) return [document.text];
    // A document that can't be changed is left out.
    return document.objects.map((one) => {
      const { metadata } = one.object;
      const annotations = { ...metadata?.annotations, [POLICY]: "keep" };
      const isKept = stays({ ...document, objects: [one] });
      const object = isKept
        ? { ...one.object, metadata: { ...metadata, annotations } }
        : one.object;
      return `${JSON.stringify(object, (_, x) => typeof x === "bigint" ? Number(x) : x)}\n`;
    });
  }).join("---\n");
  if (manifest === texts.join("---\n")) return;
  const data = { ...revision.data, release: encode({ ...release, manifest }) };
  await client.update(secrets, { ...revision, data });
}
