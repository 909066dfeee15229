/** Finds the revision at which a pod got its node, by bisection of the store's history. */
import { pods } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { ExplainTarget, ListingClient } from "./cluster.ts";

/**
 * @returns null if the pod has no node, was created with one, or got it before the oldest revision
 * Errors: rejects as `Client.list`.
 */
export async function bindingRevision(
  client: ListingClient,
  { namespace, name }: Omit<ExplainTarget, "at">,
): Promise<string | null> {
  const own = { namespace, fieldSelector: `metadata.name=${name}` };
  const { items: [current], metadata } = await client.list(pods, own);
  if (!current?.spec.nodeName) return null;
  const stateAt = async (revision: number) => {
    try {
      const exactly = { resourceVersion: `${revision}`, resourceVersionMatch: "Exact" } as const;
      const { items: [pod] } = await client.list(pods, { ...own, ...exactly });
      if (pod?.metadata.uid !== current.metadata.uid) return "unknown";
      return pod.spec.nodeName ? "bound" : "pending";
    } catch (error) {
      if (error instanceof ApiError && error.code === 410) return "unknown";
      throw error;
    }
  };
  let [before, bound, wasPending] = [0, Number(metadata.resourceVersion), false];
  while (bound - before > 1) {
    const middle = Math.floor((before + bound) / 2);
    const state = await stateAt(middle);
    if (state === "bound") bound = middle;
    else [before, wasPending] = [middle, state === "pending"];
  }
  return wasPending ? `${bound}` : null;
}
