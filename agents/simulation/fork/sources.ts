/** Reads the origin of forks: a live cluster, a snapshot, manifests or a recording. */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import * as rows from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { createHttpsClient } from "../../client/https.ts";
import { openTransport } from "../../client/transport/https.ts";
import type { TransportOptions } from "../../client/transport/transport.ts";
import { runningConfig } from "../../kube_scheduler/explain/find_explanation.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { defaultProfileOf } from "./earlier_balance.ts";
import type { FileSource } from "./file_sources.ts";
import { Fork } from "./fork.ts";
import type { Origin } from "./image.ts";
import { COPIED, customResourceOf, type ReadCluster, toOrigin } from "./import_objects.ts";

export type Source =
  | { readonly kind: "cluster"; readonly options: TransportOptions }
  | FileSource;

/** A fork's only access to the objects of the original cluster. */
type Reader = Pick<Client, "list" | "get">;

const PAGE_SIZE = 5_000;
/** Number of lists that are read at the same time. */
const CONCURRENCY = 8;
/** Time for the controllers of manifests. */
const START_MILLIS = 5_000;

/** Errors: rejects with StartupError, TextFileError, ApiError. */
export async function readOrigin(source: Source): Promise<Origin> {
  if (source.kind !== "cluster") {
    // Loaded on demand, so that the fork of a live cluster starts sooner.
    const { readFiles } = await import("./file_sources.ts" as string);
    return await readFiles(source);
  }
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
