/** Runs the benchmarks of the README's rates at their smallest size. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { projectRoot } from "../source_tree.ts";
import { benchCommand, checkResults, runBench } from "../system/bench_results.ts";
import { HOLLOW, run, withCluster } from "../system/cluster.ts";
import { buildGoDirectory } from "../system/go_build.ts";
import { systemTest } from "../system/tools.ts";

const PEERS = ["go-client", "kube-apiserver", "kube-scheduler", "etcd-3.5"] as const;

systemTest("bench clients", ["go-client"], async () => {
  const { items } = await runBench("clients --quick --alone");
  // The memory of a few pods is less than the garbage collector can free in the meantime.
  const memory = items.pop()!;
  assert(memory.data.JsonKb > 8 && memory.data.ResidentMb > 50, JSON.stringify(memory));
  checkResults(items, 15);
  for (const { data, labels } of items) assert(data.CpuMicros > 0, labels.Name);
});

systemTest("bench clients: measures one row, after the rows that it needs", PEERS, async () => {
  const { items } = await runBench("clients --quick --only status");
  checkResults(items, 1);
  const [{ data, labels }] = items;
  assert.match(labels.Peer, /^kube-apiserver 1\.\d+\.\d+, etcd 3\.5/);
  assert(data.PeerCpuMicros > 0 && data.PeerHalfLoadPerc99 > 0, JSON.stringify(data));
  assert(data.SameLoadPerc99 > 0, JSON.stringify(data));
});

systemTest("bench charts: measures both schedulers on a cluster 70 % full", PEERS, async () => {
  const { items } = await runBench("charts --quick --only charts");
  checkResults(items, 1);
  const [{ data, labels }] = items;
  assert.match(labels.Peer, /^kube-scheduler 1\.\d+\.\d+$/);
  assert(data.PeerCpuMicros > 0 && data.PeerResidentMb > 10, JSON.stringify(data));
  assert(Math.abs(data.RequestedPercent - 70) < 6, JSON.stringify(data));
});

systemTest("bench charts: fails if a scheduler ignores taints", ["go-client"], async () => {
  await using stack = new AsyncDisposableStack();
  const config = stack.adopt(await Deno.makeTempFile(), Deno.remove);
  const profiles = [{ plugins: { multiPoint: { disabled: [{ name: "TaintToleration" }] } } }];
  const type = { apiVersion: "kubescheduler.config.k8s.io/v1", kind: "KubeSchedulerConfiguration" };
  await Deno.writeTextFile(config, JSON.stringify({ ...type, profiles }));
  const sources = join(projectRoot(), "bench/harness/client_go");
  const load = await buildGoDirectory("bench_clients", sources, "fast build");
  const flags = [...HOLLOW, "--hollow-nodes", "0", "--scheduler-config", config];
  await withCluster(flags, async ({ kubeconfig, pid }) => {
    const { code, stderr } = await run(load, [
      ...[`-kubeconfig=${kubeconfig}`, `-pids=${pid}`, "-rows=charts-up", "-peer-rates={}"],
      ...["-nodes=45", "-warm-up=4", "-requests=36", "-half-load=0", "-one-client=0"],
    ]);
    assert.notEqual(code, 0);
    assert.match(stderr, /must not be on node-\d+: a taint is not tolerated/);
  });
});

systemTest("bench store_kubernetes", ["etcd-newest"], async () => {
  const { items } = await runBench("store_kubernetes --quick --samples 1");
  checkResults(items.slice(0, 14), 14);
  const [low, full] = ["µs per request", "requests/s"].map((one) =>
    items.filter(({ unit }) => unit === one)
  );
  assert.deepEqual([low.length, full.length], [2, 7]);
  for (const { data } of [...low, ...full]) assert(data.PeerEqualRatePerc99 > 0);
  for (const { data } of full) {
    assert(data.EqualRate > 0 && data.EqualRate === data.PeerEqualRate);
    assert(data.PeerCpuMicros > 0 && data.PeerOneClientPerc99 > 0);
  }
  assert(items[0].data.WrittenKb > 5 && items[0].data.PeerWrittenKb > 5);
});

systemTest("bench --list shows every bench, and each of them loads", [], async () => {
  const { code, stdout } = await benchCommand("--list");
  assert.equal(code, 0);
  const names = Array.from(stdout.matchAll(/^ {2}(\w+) {2,}\S/gm), ([, name]) => name);
  assert(names.length >= 25, stdout);
  const unknown = await benchCommand("stor");
  assert.deepEqual([unknown.code, unknown.stderr], [
    1,
    'bench: no bench is named "stor" (did you mean store?)\n',
  ]);
  assert.match((await benchCommand("micro", "--help")).stdout, /\nFlags:\n {2}--\S+ \S+ +\w/);
  // The function that prints this message also prints the help.
  for (const name of names) {
    const refused = await benchCommand(name, "--nonsense");
    assert.deepEqual([refused.code, refused.stderr], [
      1,
      `bench ${name}: unknown flag --nonsense (--help lists every flag)\n`,
    ]);
  }
});
