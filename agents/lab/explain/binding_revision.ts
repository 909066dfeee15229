/** Finds the revision at which a pod got its node, by bisection of the store's history. */
import type { KubeObject } from "../../api/meta.ts";
import { pods } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Binding, ExplainTarget, ListingClient } from "./cluster.ts";
import { firstRevision } from "../../client/first_revision.ts";

/**
 * @returns null if the pod has no node, was created with one, or got it before the oldest revision
 * Errors: rejects as `Client.list`.
 */
export async function findBinding(
  client: ListingClient,
  { namespace, name }: Omit<ExplainTarget, "at">,
): Promise<Binding | null> {
  const own = { namespace, fieldSelector: `metadata.name=${name}` };
  const { items: [current], metadata } = await client.list(pods, own);
  if (!current?.spec.nodeName) return null;
  const podAt = async (revision: number) => {
    try {
      const exactly = { resourceVersion: `${revision}`, resourceVersionMatch: "Exact" } as const;
      const { items: [pod] } = await client.list(pods, { ...own, ...exactly });
      return pod?.metadata.uid === current.metadata.uid ? pod : null;
    } catch (error) {
      if (error instanceof ApiError && error.code === 410) return null;
      throw error;
    }
  };
  let pending = null as KubeObject | null;
  const bound = await firstRevision(0, Number(metadata.resourceVersion), async (revision) => {
    const pod = await podAt(revision);
    if (pod?.spec.nodeName) return true;
    pending = pod;
    return false;
  });
  const exists = async (revision: number) => await podAt(revision) !== null;
  const findCreation = async () => `${await firstRevision(0, bound - 1, exists)}`;
  return pending &&
    { revision: `${bound}`, nominatedNode: pending.status?.nominatedNodeName ?? "", findCreation };
}
