/** Lists many resources of a cluster at one revision, in pages. */
import type { KubeList, KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { groupResourceOf } from "../../api/resource_names.ts";
import { nodes } from "../../api/resources.ts";
import { ApiError, forbidden, nullIfNotFound } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { converted, earlierVersionsOf } from "./earlier_versions.ts";

type Lister = Pick<Client, "list">;
type ListOptions = Parameters<Lister["list"]>[1];

export interface ListRules {
  /** True if the failure of a list is acceptable; the resource is then `denied`. */
  readonly isOptional?: (resource: Resource, error: ApiError) => boolean;
  /** Further resources to list, such as those of CustomResourceDefinitions. */
  readonly definedBy?: (resource: Resource, items: readonly KubeObject[]) => readonly Resource[];
}

export const PAGE_SIZE = 1_000;
/** Number of lists that are read at the same time. */
const CONCURRENCY = 8;

/**
 * An API that the cluster does not serve has no objects.
 * @returns the lists, in the order of the resources
 * Errors: rejects with ApiError, also if the revision is compacted between two pages.
 */
export async function listAll(
  client: Lister,
  resources: readonly Resource[],
  { isOptional, definedBy }: ListRules = {},
): Promise<{ objects: Map<Resource, readonly KubeObject[]>; denied: Resource[] }> {
  const revision = (await client.list(nodes, { limit: 1 })).metadata.resourceVersion ?? "";
  const lists = new Map<Resource, readonly KubeObject[]>(resources.map((it) => [it, []]));
  const denied = new Set<Resource>();
  const waiting = [...lists.keys()];
  const work = async () => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const resource = next;
      const items = await listAtOrAfter(client, resource, revision).catch((error) => {
        if (!(error instanceof ApiError) || !isOptional?.(resource, error)) throw error;
        denied.add(resource);
        return [];
      });
      lists.set(resource, items);
      for (const defined of definedBy?.(resource, items) ?? []) {
        lists.set(defined, []);
        waiting.push(defined);
      }
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  return { objects: lists, denied: [...lists.keys()].filter((it) => denied.has(it)) };
}

/** Reads the current state if the server no longer has the revision. */
async function listAtOrAfter(client: Lister, resource: Resource, revision: string) {
  const first: FirstPage = (page) =>
    page(revision).catch((error) => isRevisionGone(error) ? page("") : Promise.reject(error));
  return (await listServed(client, resource, first)).items;
}

/**
 * Lists one resource.
 * @param revision "" = the current one
 * Errors: rejects with ApiError.
 */
export function listAt(client: Lister, resource: Resource, revision: string): Promise<KubeList> {
  return listServed(client, resource, (page) => page(revision));
}

type FirstPage = (page: (revision: string) => Promise<KubeList>) => Promise<KubeList>;

/** Uses the newest version that the cluster serves. Objects that can't be converted are a 403. */
async function listServed(client: Lister, resource: Resource, first: FirstPage): Promise<KubeList> {
  for (const version of [resource.version, ...earlierVersionsOf(resource)]) {
    const served = version === resource.version ? resource : { ...resource, version };
    const list = await listPages(client, served, first).catch(nullIfNotFound);
    if (list === null) continue;
    if (served === resource) return list;
    const items = list.items.map((object) => converted(resource, version, object));
    if (items.every((it) => it !== null)) return { ...list, items };
    throw forbidden(groupResourceOf(resource), "", `Balsa can't read the version ${version}`);
  }
  return { metadata: {}, items: [] };
}

async function listPages(client: Lister, resource: Resource, first: FirstPage): Promise<KubeList> {
  const page = (options: ListOptions) => client.list(resource, { limit: PAGE_SIZE, ...options });
  const pages = [
    await first((resourceVersion) =>
      page(resourceVersion === "" ? {} : { resourceVersion, resourceVersionMatch: "Exact" })
    ),
  ];
  for (let next; (next = pages.at(-1)!.metadata.continue);) {
    pages.push(await page({ continue: next }));
  }
  return { metadata: pages[0].metadata, items: pages.flatMap(({ items }) => items ?? []) };
}

function isRevisionGone(error: unknown): boolean {
  return error instanceof ApiError && [400, 410, 422, 504].includes(error.code);
}
