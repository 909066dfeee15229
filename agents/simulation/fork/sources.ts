/** Reads the origin of forks: a live cluster, a snapshot, manifests or a recording. */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import * as rows from "../../api/resources.ts";
import { checkAs } from "../../api/schema/strict.ts";
import { ApiError } from "../../api/status.ts";
import { objectsIn } from "../../api/text/manifest_objects.ts";
import { parseMillis } from "../../api/time.ts";
import type { Client } from "../../client/client.ts";
import { createHttpsClient } from "../../client/https.ts";
import { openTransport } from "../../client/transport/https.ts";
import type { TransportOptions } from "../../client/transport/transport.ts";
import { runningConfig } from "../../kube_scheduler/explain/find_explanation.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { resourceOf } from "../controllers/timeline.ts";
import { named, readManifest, readRecording } from "../load_workload.ts";
import { readSnapshotObjects } from "../saved_cluster.ts";
import { defaultProfileOf } from "./earlier_balance.ts";
import { Fork } from "./fork.ts";
import type { Origin } from "./image.ts";
import { COPIED, customResourceOf, type ReadCluster, toOrigin } from "./import_objects.ts";
import { fromRecording } from "./recorded_objects.ts";

export type Source =
  | { readonly kind: "cluster"; readonly options: TransportOptions }
  | { readonly kind: "snapshot" | "recording"; readonly file: string }
  | { readonly kind: "manifests"; readonly files: readonly string[] };

/** A fork's only access to the objects of the original cluster. */
type Reader = Pick<Client, "list" | "get">;

const PAGE_SIZE = 5_000;
/** Number of lists that are read at the same time. */
const CONCURRENCY = 8;
/** Time for the controllers of manifests. */
const START_MILLIS = 5_000;
/** The time of files that contain none: a Monday, as in other simulations. */
const DEFAULT_MILLIS = Date.UTC(2026, 0, 5);

/** Errors: rejects with StartupError, TextFileError, ApiError. */
export async function readOrigin(source: Source): Promise<Origin> {
  switch (source.kind) {
    case "cluster": {
      const client = createHttpsClient(source.options);
      try {
        const [read, version] = await Promise.all([
          readLive(client, source.options.server),
          versionOf(source.options),
        ]);
        return toOrigin({
          ...read,
          scheduler: { profiles: [defaultProfileOf(version)], ...read.scheduler },
        });
      } finally {
        client.close();
      }
    }
    case "snapshot": {
      const { objects, skipped: [unread] } = readSnapshotObjects(source.file);
      if (unread !== undefined) throw new StartupError(`${unread.file}: ${unread.reason}`);
      return originOf(objects, source.file);
    }
    case "manifests": {
      const files = await Promise.all(source.files.map(readManifest));
      const read = () => files.flatMap(({ name, text }) => [...objectsIn(name, text)]);
      const found = await named("--manifests", read);
      return originOf(found.map(({ object }) => object), source.files.join(", "));
    }
    case "recording":
      return toOrigin(fromRecording((await readRecording(source.file)).events, source.file));
  }
}

/** The fork of an origin. The controllers of manifests first create the pods that are missing. */
export async function firstFork({ kind }: Source, origin: Origin, pki: string): Promise<Fork> {
  const fork = new Fork(origin, origin.image, pki);
  if (kind !== "manifests") return fork;
  try {
    await fork.advance(START_MILLIS);
    return await fork.fork();
  } finally {
    await fork.close();
  }
}

/**
 * The origin for the objects of a saved cluster. Its time is the latest one in them.
 * Errors: throws StartupError, ApiError.
 */
export function originOf(all: readonly KubeObject[], source: string): Origin {
  const custom = all.filter(({ kind }) => kind === rows.customResourceDefinitions.kind)
    .flatMap((definition) => customResourceOf(definition) ?? []);
  const objects = new Map<Resource, KubeObject[]>();
  let latest = "";
  for (const given of all) {
    const served = resourceOf(given) ??
      custom.find(({ group, kind }) => kind === given.kind && given.apiVersion?.startsWith(group));
    const { storedAs: as } = served ?? {};
    const resource = as === undefined ? served : rows.findResource(as.group, as.version, as.plural);
    if (resource === undefined || !(COPIED.includes(resource) || custom.includes(resource))) {
      continue;
    }
    const checked = resource.isPlaceholder ? null : checkAs(served!, given);
    if (checked?.kind === "error") {
      throw new StartupError(
        `${source}: ${given.kind} ${given.metadata?.name}: ${checked.message}`,
      );
    }
    if (typeof given.metadata?.name !== "string") {
      throw new StartupError(`${source}: a ${given.kind} has no metadata.name`);
    }
    if (!objects.has(resource)) objects.set(resource, []);
    objects.get(resource)!.push(as?.toStored(given) ?? given);
    for (const time of timesOf(given)) if (time > latest) latest = time;
  }
  if (!objects.has(rows.nodes)) {
    const hint = "save a cluster with kubectl get nodes,all,pdb,pvc,pv -A -o yaml";
    throw new StartupError(`${source}: there is no Node`, hint);
  }
  return toOrigin({ source, objects, nowMillis: parseMillis(latest) || DEFAULT_MILLIS });
}

function timesOf({ metadata, status }: KubeObject): string[] {
  const conditions: KubeObject[] = Array.isArray(status?.conditions) ? status.conditions : [];
  const times = conditions.flatMap((it) => [it?.lastHeartbeatTime, it?.lastTransitionTime]);
  return [metadata.creationTimestamp, ...times].filter((time) => typeof time === "string");
}

/** @returns "" if the server does not state it */
async function versionOf(options: TransportOptions): Promise<string> {
  const transport = openTransport(options);
  const request = transport.send<{ gitVersion?: string }>({ method: "GET", path: "/version" });
  const answer = await request.catch(() => null);
  transport.close();
  return answer?.gitVersion ?? "";
}

/** Lists all resources at one revision, as far as the user may. */
export async function readLive(client: Reader, source: string): Promise<ReadCluster> {
  const nowMillis = Date.now();
  const first = await client.list(rows.nodes, { limit: 1 }).catch(explainDenial);
  const revision = first.metadata.resourceVersion ?? "";
  const objects = new Map<Resource, readonly KubeObject[]>();
  const denied = new Set<Resource>();
  const all = [...new Set([rows.pods, rows.nodes, rows.customResourceDefinitions, ...COPIED])];
  const waiting = [...all];
  const work = async () => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const resource = next;
      const items = await listAll(client, resource, revision).catch((error) => {
        if (resource === rows.pods || resource === rows.nodes) explainDenial(error);
        if (!(error instanceof ApiError)) throw error;
        // A custom resource also fails if its conversion webhook does.
        if (error.code !== 403 && error.code !== 404 && !resource.isPlaceholder) throw error;
        if (error.code !== 404) denied.add(resource);
        return [];
      });
      objects.set(resource, items);
      if (resource !== rows.customResourceDefinitions) continue;
      const custom = items.flatMap((definition) => customResourceOf(definition) ?? []);
      all.push(...custom);
      waiting.push(...custom);
    }
  };
  const workers = Array.from({ length: CONCURRENCY }, work);
  const [scheduler] = await Promise.all([runningConfig(client), ...workers]);
  return { source, nowMillis, objects, scheduler, denied: all.filter((it) => denied.has(it)) };
}

/** Reads the current state if the server no longer has the revision. */
async function listAll(client: Reader, resource: Resource, revision: string) {
  try {
    return await listPages(client, resource, revision);
  } catch (error) {
    if (!(error instanceof ApiError) || ![400, 410, 422, 504].includes(error.code)) throw error;
    return await listPages(client, resource, "");
  }
}

async function listPages(client: Reader, resource: Resource, resourceVersion: string) {
  const exact = { resourceVersion, resourceVersionMatch: "Exact" } as const;
  const limit = PAGE_SIZE;
  let page = await client.list(resource, { limit, ...resourceVersion === "" ? {} : exact });
  let items = page.items ?? [];
  while (page.metadata.continue) {
    page = await client.list(resource, { limit, continue: page.metadata.continue });
    items = items.concat(page.items);
  }
  return items;
}

function explainDenial(error: unknown): never {
  if (!(error instanceof ApiError) || error.code !== 403) throw error;
  throw new StartupError(error.message, "a fork needs permission to list nodes and all pods");
}
