/** Pods from their creation over HTTPS until a watch reports them as bound. */
import { pods as podResource } from "../../../agents/api/resources.ts";
import { encodeUtf8 } from "../../../agents/api/text/utf8.ts";
import type { Client } from "../../../agents/client/client.ts";
import { createHttpsClient } from "../../../agents/client/https.ts";
import { runLoad, type Server } from "./load.ts";

export interface Scheduling {
  readonly namespace: string;
  /** Of the nodes. */
  readonly labels: Readonly<Record<string, string>>;
  readonly nodes: number;
  readonly pods: number;
}

/** Scheduled before the measurement, so that the scheduler has started and read all nodes. */
const FIRST_SHARE = 0.1;

const POD_SPEC = {
  automountServiceAccountToken: false,
  // No kubelet reports the nodes as ready.
  tolerations: [{ operator: "Exists" }],
  containers: [{
    name: "c",
    image: "registry.example/c:1",
    resources: { requests: { cpu: "100m", memory: "500Mi" } },
  }],
};

/** @returns pods per second */
export async function measureScheduling(side: Server, scheduling: Scheduling): Promise<number> {
  const { namespace, labels, nodes, pods } = scheduling;
  const capacity = { cpu: "4", memory: "32Gi", pods: "110" };
  await createMany(side, "/api/v1/nodes", nodes, {
    metadata: { generateName: "bench-", labels },
    status: { capacity },
  });
  const client = createHttpsClient({ server: side.server, ca: side.ca, token: side.token });
  const schedule = async (round: string, count: number) => {
    const pod = { metadata: { generateName: `${round}-`, labels: { round } }, spec: POD_SPEC };
    await Promise.all([
      untilBound(client, { namespace, labelSelector: `round=${round}` }, count),
      createMany(side, `/api/v1/namespaces/${namespace}/pods`, count, pod),
    ]);
  };
  try {
    await schedule("first", Math.ceil(pods * FIRST_SHARE));
    const started = performance.now();
    await schedule("measured", pods);
    return pods * 1000 / (performance.now() - started);
  } finally {
    client.close();
  }
}

async function createMany(
  side: Server,
  path: string,
  count: number,
  object: object,
): Promise<void> {
  const request = { method: "POST", path, body: encodeUtf8(JSON.stringify(object)) };
  await runLoad(side, { requests: count, requestOf: () => request });
}

async function untilBound(
  client: Client,
  selection: { readonly namespace: string; readonly labelSelector: string },
  count: number,
): Promise<void> {
  const bound = new Set<string>();
  // A server ends the watch of a client that falls behind.
  while (bound.size < count) {
    const watch = await client.watch(podResource, {
      ...selection,
      fieldSelector: "spec.nodeName!=",
    });
    for await (const batch of watch) {
      for (const { type, object } of batch) if (type === "ADDED") bound.add(object.metadata.name!);
      if (bound.size >= count) break;
    }
    watch.close();
  }
}
