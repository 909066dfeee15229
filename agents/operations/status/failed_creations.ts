/** Reads why controllers can't create pods. */
import type { KubeObject } from "../../api/meta.ts";
import { events } from "../../api/resources.ts";
import { FAILED_CREATIONS, lacksPods } from "../../api/workload_problems.ts";
import type { Client } from "../../client/client.ts";
import type { Digest } from "./digest.ts";

/** `balsa status` names fewer workloads than this. */
const MAX_NAMESPACES = 10;

/** Searches only the namespaces that lack pods. Without Events, a problem only lacks its cause. */
export async function observeFailedCreations(
  client: Client,
  workloads: readonly Pick<Digest, "list">[],
): Promise<readonly KubeObject[]> {
  const lacking = workloads.flatMap((digest) => digest.list()).filter(lacksPods);
  const namespaces = [...new Set(lacking.map(({ metadata }) => metadata.namespace))];
  const read = (namespace: string | undefined) =>
    client.list(events, { namespace, fieldSelector: FAILED_CREATIONS })
      .then(({ items }) => items, () => []);
  return (await Promise.all(namespaces.slice(0, MAX_NAMESPACES).map(read))).flat();
}
