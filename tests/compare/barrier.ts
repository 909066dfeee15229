/** A round trip through a cluster's controller manager, which takes longer on a busy machine. */
import { until } from "../until.ts";
import type { Peer } from "./peer.ts";

/** No case reads this namespace's ReplicaSets. */
const PLACE = "/apis/apps/v1/namespaces/kube-node-lease/replicasets";
const labels = { app: "barrier" };
const EMPTY_SET = {
  metadata: { generateName: "barrier-" },
  spec: {
    replicas: 0,
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [{ name: "c", image: "none" }] } },
  },
};

/**
 * Resolves when a controller has acted on a new object. So a silence before this call was not that
 * of a controller manager that had no processor time.
 * Errors: rejects if the object can't be created, or if no controller acts in time.
 */
export async function passBarrier(peer: Peer): Promise<void> {
  const headers = { "content-type": "application/json" };
  const { code, json, text } = await peer.send("POST", PLACE, EMPTY_SET, headers);
  if (code !== 201) throw new Error(`${peer.name} rejects the barrier's ReplicaSet: ${text}`);
  const path = `${PLACE}/${json.metadata.name}`;
  await until(async () => (await peer.send("GET", path)).json?.status?.observedGeneration > 0, 30);
  await peer.send("DELETE", path);
}
