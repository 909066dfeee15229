/**
 * Reads a live cluster at one revision, in two steps: everything except most workloads and pods,
 * with which a fork can open, and then the rest.
 */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import * as rows from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { publishedConfiguration } from "../../kube_scheduler/config/published.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { COPIED, customResourceOf, type ReadCluster } from "./import_objects.ts";

/** A fork's only access to the objects of the original cluster. */
export type Reader = Pick<Client, "list" | "get">;

/** The beginning of a list. */
interface Listed {
  readonly items: readonly KubeObject[];
  /** The token of the next page; "" = the list is complete. */
  readonly next: string;
  /** Number of the other objects; Infinity = unknown. */
  readonly remaining: number;
}

export interface PartlyRead extends ReadCluster {
  readonly unfinished: ReadonlyMap<Resource, Listed>;
}

/** Numerous objects that an API server does not need to start; the largest lists first. */
const DEFERRED: readonly Resource[] = [
  ...[rows.pods, rows.replicaSets, rows.deployments, rows.jobs, rows.controllerRevisions],
  ...[rows.statefulSets, rows.persistentVolumeClaims, rows.persistentVolumes],
];
/** The first page of those shows whether the user may list them, and how many there are. */
const FIRST_PAGE_SIZE = 10;
/** Decoding a page delays the requests that a fork already serves. */
const PAGE_SIZE = 1_000;
/** Number of lists that are read at the same time. */
const CONCURRENCY = 8;
const NOTHING: Listed = { items: [], next: "", remaining: 0 };

/** Lists all resources as far as the user may; of DEFERRED, only the first page. */
export async function readFirst(client: Reader, source: string): Promise<PartlyRead> {
  const nowMillis = Date.now();
  const first = await client.list(rows.nodes, { limit: 1 }).catch(explainDenial);
  const revision = first.metadata.resourceVersion ?? "";
  const lists = new Map<Resource, Listed>();
  const denied = new Set<Resource>();
  const all = [...new Set([rows.pods, rows.nodes, rows.customResourceDefinitions, ...COPIED])];
  const waiting = [...all];
  const work = async () => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const resource = next;
      const listed = await beginList(client, resource, revision).catch((error) => {
        if (resource === rows.pods || resource === rows.nodes) explainDenial(error);
        if (!(error instanceof ApiError)) throw error;
        // A custom resource also fails if its conversion webhook does.
        if (error.code !== 403 && error.code !== 404 && !resource.isPlaceholder) throw error;
        if (error.code !== 404) denied.add(resource);
        return NOTHING;
      });
      lists.set(resource, listed);
      if (resource !== rows.customResourceDefinitions) continue;
      const custom = listed.items.flatMap((definition) => customResourceOf(definition) ?? []);
      all.push(...custom);
      waiting.push(...custom);
    }
  };
  const workers = Array.from({ length: CONCURRENCY }, work);
  const [scheduler] = await Promise.all([schedulerOf(client), ...workers]);
  return {
    ...{ source, nowMillis, scheduler, denied: all.filter((it) => denied.has(it)) },
    objects: new Map([...lists].map(([resource, { items }]) => [resource, items])),
    unfinished: new Map([...lists].filter(([, { next }]) => next !== "")),
  };
}

/**
 * Completes the lists.
 * Errors: rejects with ApiError, also if the revision is gone: a new list would not fit the others.
 */
export async function readRest(client: Reader, read: PartlyRead): Promise<ReadCluster> {
  const objects = new Map(read.objects);
  await Promise.all([...read.unfinished].map(async ([resource, listed]) => {
    objects.set(resource, (await finishList(client, resource, listed)).items);
  }));
  return { ...read, objects };
}

async function schedulerOf(client: Reader) {
  if (await publishedConfiguration(client) === undefined) return {};
  // Loaded on demand: it imports the scheduler, and only Balsa publishes a configuration.
  return await (await import("../explain/find_explanation.ts")).runningConfig(client);
}

/** Reads the current state if the server no longer has the revision. */
async function beginList(client: Reader, resource: Resource, resourceVersion: string) {
  const read = async (options: ListOptions) =>
    DEFERRED.includes(resource)
      ? await listPage(client, resource, { ...options, limit: FIRST_PAGE_SIZE })
      : await finishList(client, resource, await listPage(client, resource, options));
  if (resourceVersion === "") return await read({});
  return await read({ resourceVersion, resourceVersionMatch: "Exact" })
    .catch((error) => isRevisionGone(error) ? read({}) : Promise.reject(error));
}

async function finishList(client: Reader, resource: Resource, listed: Listed): Promise<Listed> {
  while (listed.next !== "") {
    const page = await listPage(client, resource, { continue: listed.next });
    listed = { ...page, items: listed.items.concat(page.items) };
  }
  return listed;
}

type ListOptions = Parameters<Reader["list"]>[1];

async function listPage(client: Reader, resource: Resource, options: ListOptions): Promise<Listed> {
  const { items, metadata } = await client.list(resource, { limit: PAGE_SIZE, ...options });
  const { continue: next = "", remainingItemCount = Infinity } = metadata;
  return { items: items ?? [], next, remaining: next === "" ? 0 : remainingItemCount };
}

function isRevisionGone(error: unknown): boolean {
  return error instanceof ApiError && [400, 410, 422, 504].includes(error.code);
}

function explainDenial(error: unknown): never {
  if (!(error instanceof ApiError) || error.code !== 403) throw error;
  throw new StartupError(error.message, "a fork needs permission to list nodes and all pods");
}
