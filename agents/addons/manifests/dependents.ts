/** Finds the objects that still need an object which was removed from the manifests. */
import { isTerminal } from "../../api/conditions.ts";
import type { KubeObject } from "../../api/meta.ts";
import { secrets } from "../../api/resources.ts";
import { parseMillis } from "../../api/time.ts";
import type { Client } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { HELM_API, isKeptByPolicy, isPartOf, namespaceOf, releaseOf } from "../helm/helm_chart.ts";
import { chartNameOf, revisionsOf } from "../helm/revisions.ts";
import { findObject } from "./cluster_objects.ts";
import { arrivalOf } from "./plan_kept.ts";
import {
  CHART,
  type Files,
  formatReference,
  type ObjectReference,
  typeOf,
} from "./plan_manifests.ts";

const CLAIM = "PersistentVolumeClaim";
/** The kinds whose deletion can take data of others with it. */
const HOLDERS = [
  ["v1", "Namespace"],
  ["v1", CLAIM],
  ["v1", "PersistentVolume"],
  ["apiextensions.k8s.io/v1", "CustomResourceDefinition"],
] as const;
/** Owner references can form a cycle. */
const MAX_OWNERS = 5;

interface Dependent {
  readonly user: KubeObject;
  /** Continues a sentence that begins with the user. */
  readonly relation: string;
}

interface Sources {
  readonly client: Client;
  readonly files: Files;
  /** The applied objects of all servers' files, also of deleted files. */
  readonly recorded: readonly ObjectReference[];
  /** Those of this server. */
  readonly own: readonly ObjectReference[];
}

/**
 * @returns one of them as `KIND NAMESPACE/NAME`, and why the object stays for it; null if the object
 * can be deleted
 * Errors: rejects with ApiError.
 */
export async function findDependent(
  reference: ObjectReference,
  sources: Sources,
): Promise<{ readonly neededBy: string; readonly reason: string } | null> {
  const object = await findObject(sources.client, reference);
  if (object === null) return null;
  const charts = await listLive(sources.client, HELM_API, "HelmChart");
  const type = typeOf(reference);
  const owner = charts.find((chart) => isPartOf(object, chart));
  const found = owner !== undefined
    ? { user: owner, relation: "has it in its release" }
    : type === CHART
    ? await dependentOfChart(object, reference, charts, sources)
    : { user: (await dependentsOf(type, object, charts, sources))[0], relation: "needs it" };
  if (found?.user === undefined) return null;
  const neededBy = nameOf(found.user);
  return { neededBy, reason: `${neededBy} ${found.relation}` };
}

/**
 * @param part an object of the chart's release, which its last revision does not have
 * @param remaining the objects of that revision
 * @returns one that would lose data with it, as `KIND NAMESPACE/NAME`; null if it can be deleted
 * Errors: rejects with ApiError.
 */
export async function findUserOfPart(
  part: KubeObject,
  chart: KubeObject,
  remaining: readonly KubeObject[],
  client: Client,
): Promise<string | null> {
  const own = remaining.find((one) => needs(one, part));
  if (own !== undefined) return nameOf(own);
  const sources = { client, files: new Map(), recorded: [], own: [] };
  for (const user of await dependentsOf(typeOf(part), part, [chart], sources)) {
    if (!await endsWithRelease(user, chart, client)) return nameOf(user);
  }
  return null;
}

/** Charts have values like `existingClaim`, with which they use an object instead of creating it. */
function needs(user: KubeObject, part: KubeObject): boolean {
  const { metadata: { name, namespace }, spec } = part;
  switch (typeOf(part)) {
    case "/Namespace":
      return user.metadata.namespace === name;
    case "/PersistentVolume":
      return user.spec?.volumeName === name;
    case "apiextensions.k8s.io/CustomResourceDefinition":
      return typeOf(user) === `${spec.group}/${spec.names.kind}`;
    case "/PersistentVolumeClaim":
      return user.metadata.namespace === namespace && refersTo(user.spec, /claim/i, name!);
    case "/Secret":
      return user.metadata.namespace === namespace && refersTo(user.spec, /secret/i, name!);
    default:
      return false;
  }
}

/** True if such a field has the name, like `secretName`, or an object with it, like `secretRef`. */
function refersTo(value: unknown, field: RegExp, name: string): boolean {
  if (typeof value !== "object" || value === null) return false;
  return Object.entries(value).some(([key, item]) =>
    (field.test(key) && [item].flat().some((one) => (one?.name ?? one) === name)) ||
    refersTo(item, field, name)
  );
}

function nameOf({ kind, metadata }: KubeObject): string {
  return formatReference({
    kind: kind!,
    name: metadata.name!,
    namespace: metadata.namespace ?? "",
  });
}

async function dependentsOf(
  type: string,
  object: KubeObject,
  charts: readonly KubeObject[],
  { client, files, recorded }: Sources,
): Promise<readonly KubeObject[]> {
  const { metadata: { name, namespace }, spec } = object;
  switch (type) {
    case "/Namespace":
      for (const reference of recorded.filter((one) => one.namespace === name)) {
        const found = await findObject(client, reference);
        if (found === null) continue;
        return [{ kind: reference.kind, metadata: { name: reference.name, namespace: name } }];
      }
      return [
        ...[...charts, ...declaredIn(files).filter(isChart)]
          .filter((chart) => [namespaceOf(chart), chart.metadata.namespace].includes(name)),
        ...await listLive(client, "v1", CLAIM, name),
        ...await activePods(client, name),
      ];
    case "/PersistentVolumeClaim":
      return [
        ...await activePods(client, namespace),
        // It has no pod between its runs.
        ...await listLive(client, "batch/v1", "CronJob", namespace),
        ...declaredIn(files),
      ].filter((one) => mounts(one, object));
    case "/PersistentVolume":
      return (await listLive(client, "v1", CLAIM)).filter((one) => one.spec.volumeName === name);
    case "apiextensions.k8s.io/CustomResourceDefinition": {
      const version = spec.versions.find(({ served }: { served: boolean }) => served)?.name;
      return [
        ...declaredIn(files).filter((one) => typeOf(one) === `${spec.group}/${spec.names.kind}`),
        ...await listLive(client, `${spec.group}/${version}`, spec.names.kind),
      ];
    }
    default:
      return [];
  }
}

/** Uninstalling deletes the objects of a release, so they get the same checks. */
async function dependentOfChart(
  chart: KubeObject,
  { chart: facts }: ObjectReference,
  charts: readonly KubeObject[],
  sources: Sources,
): Promise<Dependent | undefined> {
  const { client, files, own, recorded } = sources;
  const others = charts.filter(({ metadata }) => metadata.uid !== chart.metadata.uid);
  const hasRelease = (one: KubeObject) => releaseOf(one) === releaseOf(chart);
  // The release stays for the other chart.
  if (others.some(hasRelease)) return undefined;
  const declared = declaredIn(files);
  const rejected = declared.filter(isChart).find(hasRelease);
  if (rejected !== undefined) {
    return { user: rejected, relation: "names its release, but is rejected" };
  }
  let hasClaim = false;
  for (const [apiVersion, kind] of HOLDERS) {
    for (const part of await listLive(client, apiVersion, kind)) {
      if (isKeptByPolicy(part) || !isPartOf(part, chart)) continue;
      hasClaim ||= kind === CLAIM;
      const users = await dependentsOf(typeOf({ apiVersion, kind }), part, others, sources);
      for (const user of [...declared.filter((one) => hasSameName(one, part)), ...users]) {
        if (await endsWithRelease(user, chart, client)) continue;
        return { user, relation: `needs ${nameOf(part)} of its release` };
      }
    }
  }
  if (!hasClaim) return undefined;
  const createdMillis = ({ metadata }: KubeObject) => parseMillis(metadata.creationTimestamp);
  const peers = others.filter((one) => {
    const { namedMillis } = own.find(({ uid }) => uid === one.metadata.uid)?.chart ?? {};
    return createdMillis(one) <= createdMillis(chart) ||
      arrivalOf({ createdMillis: createdMillis(one), namedMillis }) <=
        (facts?.peersUntilMillis ?? 0);
  });
  // Deleting the file with the new name must not delete anything.
  const kept = others.filter(({ metadata }) =>
    recorded.some((one) => one.kept && one.uid === metadata.uid)
  );
  for (const next of [...declared.filter(isChart), ...kept]) {
    if (peers.some((live) => hasSameName(live, next))) continue;
    if (!await mightBeRenamed(chart, next, client)) continue;
    return { user: next, relation: "might be its new name, and does not get its claims" };
  }
  return undefined;
}

/** True for an object of the release, a hook, and all that those own. */
async function endsWithRelease(
  object: KubeObject,
  chart: KubeObject,
  client: Client,
  depth = 0,
): Promise<boolean> {
  const { annotations, namespace = "", ownerReferences: [reference] = [] } = object.metadata;
  const isHook = annotations?.["helm.sh/hook"] !== undefined && object.kind !== CLAIM;
  if (isHook || isPartOf(object, chart)) return true;
  if (reference === undefined || depth === MAX_OWNERS) return false;
  const owner = await findObject(client, { ...reference, namespace });
  return owner !== null && await endsWithRelease(owner, chart, client, depth + 1);
}

/** With another name or namespace, a chart is a new release, without the data of the old one. */
async function mightBeRenamed(old: KubeObject, next: KubeObject, client: Client): Promise<boolean> {
  const sourceOf = ({ spec }: KubeObject): unknown => spec?.chartContent || spec?.chart;
  if (old.metadata.name === next.metadata.name || sourceOf(old) === sourceOf(next)) return true;
  // The source of another version can differ.
  const [before, after] = await Promise.all([old, next].map(async (one) => {
    const query = { namespace: namespaceOf(one), labelSelector: revisionsOf(one.metadata.name!) };
    return chartNameOf((await client.list(secrets, query)).items);
  }));
  return after === undefined ? namespaceOf(old) === namespaceOf(next) : before === after;
}

function hasSameName(a: KubeObject, b: KubeObject): boolean {
  return a.kind === b.kind &&
    (a.metadata.namespace ?? "") === (b.metadata.namespace ?? "") &&
    a.metadata.name === b.metadata.name;
}

function isChart({ apiVersion, kind }: KubeObject): boolean {
  return typeOf({ apiVersion, kind }) === CHART;
}

/** True for a pod with this claim, and for a workload with such pods. */
function mounts({ metadata, spec }: KubeObject, claim: KubeObject): boolean {
  const volumes = ((spec?.jobTemplate?.spec ?? spec)?.template?.spec ?? spec)?.volumes;
  return metadata.namespace === claim.metadata.namespace && Array.isArray(volumes) &&
    volumes.some((one) => one?.persistentVolumeClaim?.claimName === claim.metadata.name);
}

/** The objects of the files, including those that the API server rejects. */
function declaredIn(files: Files): readonly KubeObject[] {
  return [...files.values()].flatMap(({ objects }) => objects).map(({ object, reference }) => {
    const { apiVersion, kind, name, namespace } = reference;
    return { apiVersion, kind, metadata: { name, namespace }, spec: object.spec };
  });
}

/** Hooks and one-off commands leave pods that have ended. */
async function activePods(client: Client, namespace?: string): Promise<readonly KubeObject[]> {
  return (await listLive(client, "v1", "Pod", namespace)).filter((pod) => !isTerminal(pod));
}

/** Lists the objects that are not being deleted. */
async function listLive(
  client: Client,
  apiVersion: string,
  kind: string,
  namespace?: string,
): Promise<readonly KubeObject[]> {
  const resource = await findServedKind(client, { apiVersion, kind });
  if (resource === undefined) return [];
  const { items } = await client.list(resource, { namespace });
  return items.filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map((one) => ({ ...one, kind }));
}
