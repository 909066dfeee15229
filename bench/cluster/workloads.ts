/**
 * Claim: 10,000 replicas run in under 10 s, a namespace of 50,000 objects is deleted in under 20 s,
 * and a cluster of 10,000 pods on 1,000 nodes idles at under 5 % of a core. It measures `balsa up`
 * from outside, over HTTPS.
 */
import type { KubeObject } from "../../agents/api/meta.ts";
import { configMaps, deployments, jobs, namespaces } from "../../agents/api/resources.ts";
import type { Client } from "../../agents/client/client.ts";
import { integer } from "../../store/base/flags/flag_types.ts";
import { clientOf, type TestCluster, withCluster } from "../../tests/system/cluster.ts";
import { JSON_FLAG, onlyFlag, readFlags } from "../harness/flags.ts";
import { cpuSeconds, cpuShare } from "../harness/process_usage.ts";
import { type DataItem, reportResult, summarize } from "../harness/result.ts";
import { hollowNodes } from "../harness/hollow_nodes.ts";
import { CONTAINERS, repeat, rollOut, untilObject } from "./rollout.ts";

const ROWS = [
  { id: "rollout", name: "a Deployment, until every replica is Running" },
  { id: "idle", name: "processor time at rest, after the Deployment's rollout" },
  { id: "job", name: "a Job, until it is complete" },
  { id: "namespace", name: "the deletion of a full namespace, until it is gone" },
] as const;

export interface WorkloadsBenchOptions {
  readonly only: readonly string[];
  readonly nodes: number;
  /** Of the Deployment. */
  readonly replicas: number;
  /** Of the Job. */
  readonly completions: number;
  /** In the namespace, a tenth of them pods. */
  readonly objects: number;
  readonly idleSeconds: number;
}

/** After a rollout, until all events and status updates are written; a part of the idle time. */
const SETTLE_SHARE = 1 / 3;

/** Runs every part and returns the measurements. */
export async function benchWorkloads(options: WorkloadsBenchOptions): Promise<DataItem[]> {
  const items: DataItem[] = [];
  const wants = (id: string) => options.only.length === 0 || options.only.includes(id);
  const { nodes, replicas, completions, objects, idleSeconds } = options;
  const on = (run: (cluster: TestCluster, client: Client) => Promise<void>) =>
    withCluster(hollowNodes(nodes), async (cluster) => {
      const client = await clientOf(cluster);
      await run(cluster, client);
      client.close();
    });
  if (wants("rollout") || wants("idle")) {
    await on(async (cluster, client) => {
      const Name = `Deployment of ${replicas} replicas on ${nodes} hollow nodes, all Running`;
      items.push(await time(cluster, Name, () => deploy(client, "default", replicas)));
      if (!wants("idle")) return;
      await new Promise((resolve) => setTimeout(resolve, idleSeconds * 1000 * SETTLE_SHARE));
      items.push({
        data: { Average: await cpuShare(cluster.pid, idleSeconds) * 100 },
        unit: "% of a core",
        labels: { Name: `idle CPU, ${replicas} pods on ${nodes} hollow nodes` },
      });
    });
  }
  if (wants("job")) {
    await on(async (cluster, client) => {
      const Name = `Job of ${completions} completions on ${nodes} hollow nodes, complete`;
      items.push(await time(cluster, Name, () => complete(client, completions)));
    });
  }
  if (wants("namespace")) {
    await on(async (cluster, client) => {
      await fill(client, "full", objects);
      const Name = `namespace of ${objects} objects, gone`;
      items.push(await time(cluster, Name, () => removeNamespace(client, "full")));
    });
  }
  return items;
}

/** Milliseconds, and the processor time that the cluster spent meanwhile, which load leaves alone. */
async function time(
  { pid }: TestCluster,
  Name: string,
  run: () => Promise<void>,
): Promise<DataItem> {
  const [started, cpu] = [performance.now(), cpuSeconds(pid)];
  await run();
  const data = summarize([performance.now() - started]);
  return {
    data: { ...data, CpuSeconds: cpuSeconds(pid) - cpu },
    unit: "ms",
    labels: { Name },
  };
}

function deploy(client: Client, namespace: string, pods: number): Promise<void> {
  return rollOut(client, { resource: deployments, namespace, name: "many", pods });
}

async function complete(client: Client, completions: number): Promise<void> {
  const metadata = { name: "many", namespace: "default" };
  const template = { spec: { containers: CONTAINERS, restartPolicy: "Never" } };
  const spec = { completions, parallelism: completions, template };
  await client.create<KubeObject>(jobs, { metadata, spec });
  await untilObject(
    client,
    { resource: jobs, ...metadata },
    ({ status }) => status?.conditions?.some(({ type }: { type: string }) => type === "Complete"),
  );
}

async function fill(client: Client, namespace: string, objects: number): Promise<void> {
  await client.create(namespaces, { metadata: { name: namespace } });
  const pods = Math.floor(objects / 10);
  if (pods > 0) await deploy(client, namespace, pods);
  await repeat(objects - pods, (at) => {
    const metadata = { namespace, name: `m${at}` };
    return client.create<KubeObject>(configMaps, { metadata, data: { key: "value" } });
  });
}

async function removeNamespace(client: Client, name: string): Promise<void> {
  const { metadata } = await client.delete(namespaces, { name });
  const watch = await client.watch(namespaces, {
    fieldSelector: `metadata.name=${name}`,
    resourceVersion: metadata.resourceVersion!,
  });
  for await (const batch of watch) if (batch.some(({ type }) => type === "DELETED")) break;
  watch.close();
}

if (import.meta.main) {
  const values = readFlags("workloads", {
    "only": onlyFlag(ROWS),
    "nodes": [integer(1), "1000", "hollow nodes"],
    "replicas": [integer(1), "10000", "pods of the Deployment"],
    "completions": [integer(1), "10000", "pods of the Job"],
    "objects": [integer(1), "50000", "objects in the namespace that is deleted"],
    "idle-seconds": [integer(1), "30", "seconds over which idle CPU time is measured"],
    "json": JSON_FLAG,
  }, ROWS);
  const items = await benchWorkloads(values);
  await reportResult(values.json, items);
}
