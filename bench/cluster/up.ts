/**
 * Claim: a cluster is ready in under 3 s, runs 1,000 replicas in under 5 s and idles at next to
 * nothing. Measures `balsa up` from outside, from the sources and from the release archive. The peer
 * for the start and the memory is only kube-apiserver with etcd.
 */
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { deployments } from "../../agents/api/resources.ts";
import { ARCHITECTURE } from "../../agents/machine/platform.ts";
import { buildArchives } from "../../agents/package/archive.ts";
import { run, temporaryDirectory } from "../../agents/package/files.ts";
import { boolean, integer } from "../../store/base/flags/flag_types.ts";
import {
  balsaBy,
  clientOf,
  Kubectl,
  SOURCES,
  type StartWay,
  withCluster,
} from "../../tests/system/cluster.ts";
import { startTestApi } from "../../tests/system/envtest.ts";
import { testKubernetes, withKubernetes } from "../../tests/system/peer_kubernetes.ts";
import { JSON_FLAG, readFlags } from "../harness/flags.ts";
import { hollowNodes } from "../harness/hollow_nodes.ts";
import { describeKubernetes } from "../harness/peer_name.ts";
import { cpuShare, residentBytes } from "../harness/process_usage.ts";
import { type DataItem, reportResult, summarize } from "../harness/result.ts";
import { untilReady, workloadOf } from "./rollout.ts";

const SETTLE_MILLIS = 5_000;

const options = readFlags("up", {
  "idle-seconds": [integer(1), "30", "seconds over which CPU and memory of an idle cluster count"],
  "replicas": [integer(1), "1000", "pods of the Deployment that is applied"],
  "samples": [integer(1), "5", "starts of each side; the median counts"],
  "alone": [boolean, "false", "measure no peer"],
  "only-archive": [boolean, "false", "measure only the rows of the release archive"],
  "json": JSON_FLAG,
});

/** Starts a side on an empty directory, calls `use` when it is ready, and stops it. */
type Starter = (use: (pids: readonly number[]) => Promise<void>) => Promise<void>;

interface Starts {
  readonly millis: readonly number[];
  /** Of the last start, when it is idle. */
  readonly cpuPercent: number;
  readonly mib: number;
}

interface Peer extends Starts {
  readonly name: string;
  readonly testApiMillis: readonly number[];
}

/** The first start fills caches, and is not counted. */
async function measureStarts(start: Starter, samples = options.samples): Promise<Starts> {
  const found = { millis: [] as number[], cpuPercent: 0, mib: 0 };
  for (let sample = 0; sample <= samples; sample++) {
    const started = performance.now();
    await start(async (pids) => {
      if (sample > 0) found.millis.push(performance.now() - started);
      if (sample < samples) return;
      await sleep(SETTLE_MILLIS);
      found.cpuPercent = 100 * await cpuShare(pids[0], options.idleSeconds);
      found.mib = pids.reduce((sum, pid) => sum + residentBytes(pid), 0) / 2 ** 20;
    });
  }
  return found;
}

function starterOf(way: StartWay, nodes: number): Starter {
  return (use) => withCluster(hollowNodes(nodes), ({ pid }) => use([pid]), way);
}

/** @param fill writes a directory for KUBEBUILDER_ASSETS */
async function measureTestApi(fill: (assets: string) => Promise<unknown>): Promise<number[]> {
  using assets = temporaryDirectory();
  await fill(assets.path);
  const millis: number[] = [];
  while (millis.length < options.samples) {
    await using api = await startTestApi(assets.path);
    millis.push(api.startMillis);
  }
  return millis;
}

async function measurePeer(): Promise<Peer> {
  const programs = testKubernetes();
  return {
    ...await measureStarts((use) => withKubernetes(programs, ({ pids }) => use(pids))),
    name: `only ${await describeKubernetes(programs)}`,
    testApiMillis: await measureTestApi(async (assets) => {
      await Deno.symlink(programs.etcd, `${assets}/etcd`);
      await Deno.symlink(programs.apiserver, `${assets}/kube-apiserver`);
    }),
  };
}

/** @returns milliseconds from kubectl apply of a Deployment until every replica is ready */
async function applyReplicas(pods: number): Promise<number> {
  const rollout = { resource: deployments, namespace: "default", name: "many", pods };
  let millis = 0;
  await withCluster(hollowNodes(100), async (cluster) => {
    const client = await clientOf(cluster);
    const started = performance.now();
    await new Kubectl("kubectl-1.36", cluster).ok(
      "apply -f -",
      JSON.stringify(workloadOf(rollout)),
    );
    await untilReady(client, rollout);
    millis = performance.now() - started;
    client.close();
  }, SOURCES);
  return millis;
}

/** Builds the archive for this machine, and unpacks it in the directory. */
async function unpackArchive(directory: string): Promise<StartWay> {
  const [archive] = await buildArchives(directory, [ARCHITECTURE]);
  await run(["tar", "-xf", archive], directory);
  return { command: [join(directory, basename(archive, ".tar.gz"), "bin/balsa")] };
}

async function benchUp(): Promise<DataItem[]> {
  using directory = temporaryDirectory();
  const packed = await unpackArchive(directory.path);
  const peer = options.alone ? undefined : await measurePeer();
  const items: DataItem[] = [];
  const add = (Name: string, unit: string, own: readonly number[], theirs?: readonly number[]) =>
    items.push({
      data: { ...summarize(own), ...theirs && { Peer: summarize(theirs).Perc50 } },
      unit,
      labels: { Name, ...theirs && { Peer: peer!.name } },
    });
  const addStarts = (origin: string, { millis, mib }: Starts) => {
    add(`time to ready${origin}, 3 hollow nodes`, "ms", millis, peer?.millis);
    add(`resident memory${origin}, 3 hollow nodes`, "MiB", [mib], peer && [peer.mib]);
  };
  addStarts(" from the release archive", await measureStarts(starterOf(packed, 3)));
  const testApi = await measureTestApi((assets) => balsaBy(packed, [], ["envtest", assets]));
  add("time to a test API, started and polled as by envtest", "ms", testApi, peer?.testApiMillis);
  if (options.onlyArchive) return items;
  const small = await measureStarts(starterOf(SOURCES, 3));
  addStarts("", small);
  add("idle CPU, 3 hollow nodes", "% of a core", [small.cpuPercent]);
  const large = await measureStarts(starterOf(SOURCES, 1000), 0);
  add("idle CPU, 1000 hollow nodes", "% of a core", [large.cpuPercent]);
  add("resident memory, 1000 hollow nodes", "MiB", [large.mib]);
  const applied = `kubectl apply of ${options.replicas} replicas on 100 hollow nodes, all Running`;
  add(applied, "ms", [await applyReplicas(options.replicas)]);
  return items;
}

await reportResult(options.json, await benchUp());
