/** Lists the objects of a terminating namespace from the API server itself. */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";

export interface ContentRequest {
  readonly namespace: string;
  readonly resources: readonly Resource[];
}

export interface Content {
  readonly resource: Resource;
  readonly objects: readonly KubeObject[];
  /** The reason why the objects are unknown. */
  readonly problem?: string;
}

/** @returns the resources that have objects, or that can't be listed */
export async function listContent(
  { namespace, resources }: ContentRequest,
  client: Client,
): Promise<Content[]> {
  const all = await Promise.all(resources.map(async (resource): Promise<Content[]> => {
    try {
      const { items } = await client.list(resource, { namespace });
      return items.length === 0 ? [] : [{ resource, objects: items }];
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      // If the server does not serve a resource, there are no objects of it.
      return [404, 405].includes(error.code)
        ? []
        : [{ resource, objects: [], problem: error.message }];
    }
  }));
  return all.flat();
}
