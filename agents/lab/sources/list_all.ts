/** Lists many resources of a cluster at one revision, in pages. */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { nodes } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { OpenCluster } from "./read_cluster.ts";

type Lister = OpenCluster["client"];

export interface ListRules {
  /** True if the failure of a list is acceptable; the resource is then `denied`. */
  readonly isOptional?: (resource: Resource, error: ApiError) => boolean;
  /** Further resources to list, such as those of CustomResourceDefinitions. */
  readonly definedBy?: (resource: Resource, items: readonly KubeObject[]) => readonly Resource[];
}

const PAGE_SIZE = 1_000;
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
      const items = await listPages(client, resource, revision).catch((error) => {
        if (!(error instanceof ApiError)) throw error;
        if (error.code === 404) return [];
        if (!isOptional?.(resource, error)) throw error;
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
async function listPages(client: Lister, resource: Resource, resourceVersion: string) {
  const page = (options: Parameters<Lister["list"]>[1]) =>
    client.list(resource, { limit: PAGE_SIZE, ...options });
  const pages = [
    resourceVersion === ""
      ? await page({})
      : await page({ resourceVersion, resourceVersionMatch: "Exact" })
        .catch((error) => isRevisionGone(error) ? page({}) : Promise.reject(error)),
  ];
  for (let next; (next = pages.at(-1)!.metadata.continue);) {
    pages.push(await page({ continue: next }));
  }
  return pages.flatMap(({ items }) => items ?? []);
}

function isRevisionGone(error: unknown): boolean {
  return error instanceof ApiError && [400, 410, 422, 504].includes(error.code);
}
