/** Runs the benchmarks of the README's rates at their smallest size. */
import assert from "node:assert/strict";
import {
  benchClients,
  benchGroups,
  buildLoad,
  QUICK as QUICK_CLIENTS,
  runLoad,
} from "../../bench/clients.ts";
import { clientTables } from "../../bench/readme.ts";
import { chartGroups, QUICK_CHARTS } from "../../bench/scheduler_charts.ts";
import {
  benchStoreKubernetes,
  QUICK as QUICK_PHASES,
  QUICK_PODS,
} from "../../bench/store_kubernetes.ts";
import { balsaSide, etcdSide } from "../../bench/store_servers.ts";
import { HOLLOW, run, withCluster } from "../system/cluster.ts";
import { requireTool, systemTest } from "../system/tools.ts";
import { checkResults } from "../system/bench_results.ts";

systemTest("bench clients", ["go-client"], async () => {
  const items = await benchClients({ scale: QUICK_CLIENTS, samples: 1, only: [], say: () => {} });
  // The memory of a few pods is less than the garbage collector can free in the meantime.
  const memory = items.pop()!;
  assert(memory.data.JsonKb > 8 && memory.data.ResidentMb > 50, JSON.stringify(memory));
  checkResults(items, 15);
  for (const { data, labels } of items) assert(data.CpuMicros > 0, labels.Name);
  assert.deepEqual(clientTables([...items, memory]).map((rows) => rows.length - 1), [13, 13, 2, 1]);
});

systemTest(
  "bench clients with kube-apiserver: measures one row, after the rows that it needs",
  ["go-client", "kube-apiserver", "kube-scheduler", "etcd-3.5"],
  async () => {
    const peer = {
      apiserver: requireTool("kube-apiserver"),
      scheduler: requireTool("kube-scheduler"),
      etcd: requireTool("etcd-3.5"),
    };
    const options = { scale: QUICK_CLIENTS, samples: 1, only: ["status"], peer, say: () => {} };
    const items = await benchClients(options);
    checkResults(items, 1);
    const [{ data, labels }] = items;
    assert.match(labels.Peer, /^kube-apiserver 1\.\d+\.\d+, etcd 3\.5/);
    assert(data.PeerCpuMicros > 0 && data.PeerHalfLoadPerc99 > 0, JSON.stringify(data));
    assert(data.SameLoadPerc99 > 0, JSON.stringify(data));
    assert.equal(data.CpuRatio, data.PeerCpuMicros / data.CpuMicros);
  },
);

systemTest(
  "bench charts: measures both schedulers on a cluster that is 70 % full",
  ["go-client", "kube-scheduler"],
  async () => {
    const peer = { apiserver: "", etcd: "", scheduler: requireTool("kube-scheduler") };
    const options = { isQuick: true, samples: 1, only: ["charts"], peer, say: () => {} };
    const items = await benchGroups(chartGroups(QUICK_CHARTS), options);
    checkResults(items, 1);
    const [{ data, labels }] = items;
    assert.match(labels.Peer, /^kube-scheduler 1\.\d+\.\d+$/);
    assert(data.PeerCpuMicros > 0 && data.PeerResidentMb > 10, JSON.stringify(data));
    assert(Math.abs(data.RequestedPercent - 70) < 6, JSON.stringify(data));
    assert.deepEqual(clientTables(items).map((rows) => rows.length - 1), [1]);
  },
);

systemTest("bench charts: fails if a scheduler ignores taints", ["go-client"], async () => {
  await using stack = new AsyncDisposableStack();
  const config = stack.adopt(await Deno.makeTempFile(), Deno.remove);
  const profiles = [{ plugins: { multiPoint: { disabled: [{ name: "TaintToleration" }] } } }];
  const type = { apiVersion: "kubescheduler.config.k8s.io/v1", kind: "KubeSchedulerConfiguration" };
  await Deno.writeTextFile(config, JSON.stringify({ ...type, profiles }));
  const program = await buildLoad(true);
  const flags = [...HOLLOW, "--hollow-nodes", "0", "--scheduler-config", config];
  await withCluster(flags, ({ kubeconfig, pid }) =>
    assert.rejects(
      runLoad(program, chartGroups(QUICK_CHARTS)[1], { kubeconfig, pids: [pid] }),
      /must not be on node-\d+: a taint is not tolerated/,
    ));
});

systemTest("bench store_kubernetes", ["etcd-3.5"], async () => {
  const sides = [balsaSide(), etcdSide(requireTool("etcd-3.5"))];
  const options = { phases: QUICK_PHASES, pods: QUICK_PODS, samples: 1, only: [], say: () => {} };
  const items = await benchStoreKubernetes({ ...options, sides });
  checkResults(items.slice(0, 12), 12);
  for (const { data } of items.slice(0, 7)) {
    assert(data.CpuRatio > 0 && data.PeerOneClientPerc99 > 0);
  }
  assert(items[0].data.WrittenKb > 5 && items[0].data.PeerWrittenKb > 5);
  assert.deepEqual(clientTables(items.slice(0, 12)).map((rows) => rows.length - 1), [7, 7, 7, 5]);
});

systemTest("bench --list shows every benchmark with a result, and help its flags", [], async () => {
  const main = new URL("../../bench/main.ts", import.meta.url).pathname;
  const bench = (...args: string[]) => run(Deno.execPath(), ["run", "-A", "-q", main, ...args]);
  const { code, stdout } = await bench("--list");
  assert.equal(code, 0);
  const names = Array.from(stdout.matchAll(/^ {2}(\w+) {2,}\S/gm), ([, name]) => name);
  const results = [...Deno.readDirSync(new URL("../../bench/results", import.meta.url))]
    // A row of `writes` has a file of its own.
    .map((file) => file.name.replace(/(_servers)?\.json$/, ""));
  assert(results.length > 5);
  assert.deepEqual(
    results.filter((name) => !names.includes(name)),
    [],
    "every result has its bench",
  );
  const unknown = await bench("stor");
  assert.deepEqual([unknown.code, unknown.stderr], [
    1,
    'bench: no bench is named "stor" (did you mean store?)\n',
  ]);
  assert.match((await bench("micro", "--help")).stdout, /\nFlags:\n {2}--\S+ \S+ +\w/);
  // The function that prints this message also prints the help.
  for (const name of names) {
    const refused = await bench(name, "--nonsense");
    assert.deepEqual([refused.code, refused.stderr], [
      1,
      `bench ${name}: unknown flag --nonsense (--help lists every flag)\n`,
    ]);
  }
});
