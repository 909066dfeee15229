/** Tests of every benchmark at its smallest size; the results are not checked. */
import assert from "node:assert/strict";
import { benchApiserver, QUICK as QUICK_API } from "../../bench/apiserver.ts";
import { API_ROWS } from "../../bench/apiserver/rows.ts";
import {
  benchClients,
  benchGroups,
  buildLoad,
  QUICK as QUICK_CLIENTS,
  runLoad,
} from "../../bench/clients.ts";
import { benchCores } from "../../bench/cores.ts";
import { coreTables } from "../../bench/cores_tables.ts";
import { benchDns } from "../../bench/dns.ts";
import { benchKubelet } from "../../bench/kubelet.ts";
import { benchIngress } from "../../bench/ingress.ts";
import { benchMicro } from "../../bench/micro.ts";
import { clientTables } from "../../bench/readme.ts";
import type { DataItem } from "../../bench/result.ts";
import { benchScaling } from "../../bench/scaling.ts";
import { chartGroups, QUICK_CHARTS } from "../../bench/scheduler_charts.ts";
import { benchServer } from "../../bench/server.ts";
import { benchServices } from "../../bench/services.ts";
import { benchSoak } from "../../bench/soak.ts";
import { benchStore, QUICK as QUICK_STORE } from "../../bench/store.ts";
import { benchStoreKubernetes, QUICK as QUICK_PHASES } from "../../bench/store_kubernetes.ts";
import { balsaSide, etcdSide } from "../../bench/store_servers.ts";
import { testKubernetes } from "../../bench/apiserver/kubernetes.ts";
import { benchUp } from "../../bench/up.ts";
import { benchWorkloads } from "../../bench/workloads.ts";
import { pods } from "../../agents/api/resources.ts";
import { clientOf, HOLLOW, run, withCluster } from "../system/cluster.ts";
import { requireTool, systemTest, toolPath } from "../system/tools.ts";

/** For rows that send some thousand requests per second of their scale; h2load needs whole seconds. */
const FEW_REQUESTS = { ...QUICK_API, seconds: 1 / 8, listed: 100, crowd: 200 };

function check(items: readonly DataItem[], rows: number): void {
  assert.equal(items.length, rows);
  for (const { data, labels } of items) {
    // The kernel counts processor time in hundredths of a second; a short run may take none.
    const isTime = /^idle CPU|processor time/.test(labels.Name);
    const isMeasured = data.Average > 0 || data.Average === 0 && isTime;
    assert(Number.isFinite(data.Average) && isMeasured, `${labels.Name}: ${data.Average}`);
  }
}

systemTest("bench up", ["kubectl-1.36", "kube-apiserver", "etcd-3.5"], async () => {
  const sizes = { idleSeconds: 2, replicas: 20, readyRuns: 1, idleNodes: [3, 50] };
  const items = await benchUp({ ...sizes, peer: testKubernetes() });
  check(items, 7);
  assert.deepEqual(items.filter(({ data }) => data.Peer > 0).map(({ unit }) => unit), [
    "ms",
    "ms",
    "MiB",
  ]);
});

systemTest(
  "bench server",
  ["root", "kubectl-1.36", "containerd", "ctr", "runc", "cni-plugins", "busybox", "ip", "nft"],
  async () => check(await benchServer({ only: [], idleSeconds: 1, pods: 200, runs: 1 }), 6),
);

systemTest("bench micro", [], async () => {
  check(await benchMicro(2), 13);
});

systemTest("bench dns", ["dnsperf"], async () => {
  check(await benchDns({ services: 10, seconds: 1 }), 3);
});

systemTest(
  "bench kubelet",
  ["containerd", "ctr", "runc", "cni-plugins", "busybox", "ip"],
  async () => check(await benchKubelet({ pods: 2, rounds: 1, idleSeconds: 1 }), 9),
);

systemTest("bench ingress", ["h2load", "nginx"], async () => {
  check(await benchIngress({ requests: 200, rounds: 1 }), 8);
});

systemTest("bench services", ["root", "ip", "nft", "conntrack"], async () => {
  check(await benchServices({ services: 20, endpoints: 3, changes: 2 }), 4);
});

systemTest("bench workloads", [], async () => {
  const sizes = { nodes: 5, replicas: 20, completions: 10, objects: 50 };
  check(await benchWorkloads({ only: [], idleSeconds: 1, ...sizes }), 4);
});

systemTest("bench scaling", [], async () => {
  const items = await benchScaling({ only: [], pods: 1, nodes: 1, watches: 1, writes: 8 });
  assert.equal(items.length, 11);
  for (const { data, labels } of items) {
    assert.deepEqual(Object.keys(data), ["Times1", "Times10", "Times100"]);
    assert(Object.values(data).every((micros) => micros >= 0), labels.Name);
  }
});

systemTest("bench soak", [], async () => {
  const lines: string[] = [];
  const sizes = { minutes: 2, restMinutes: 1, nodes: 5, pods: 20, eventTtl: 60 };
  const say = (line: string) => void lines.push(line);
  check(await benchSoak({ ...sizes, minuteMillis: 2000, say }), 2);
  assert.match(lines[2], /^ +2 +\d+ +\d+ +\d+ +\d+ +\d+$/);
});

systemTest("bench apiserver", ["h2load"], async () => {
  const timed = ["get", "get-many", "watch"];
  const counted = API_ROWS.map(({ id }) => id).filter((id) => ![...timed, "leases"].includes(id));
  const options = { samples: 1, peerKubeconfig: null, say: () => {} };
  check(await benchApiserver({ ...options, scale: QUICK_API, only: timed }), timed.length);
  check(await benchApiserver({ ...options, scale: FEW_REQUESTS, only: counted }), counted.length);
});

systemTest(
  "bench apiserver with a peer: measures both alternately, and prints their ratio",
  ["h2load"],
  () =>
    withCluster([...HOLLOW, "--hollow-nodes", "0"], async (peer) => {
      const said: string[] = [];
      const items = await benchApiserver({
        scale: FEW_REQUESTS,
        samples: 2,
        only: ["create-pods"],
        peerKubeconfig: peer.kubeconfig,
        say: (line) => void said.push(line),
      });
      check(items, 1);
      for (const { data } of items) {
        assert(
          data.Peer > 0 && data.LatencyPerc99 > 0 && data.ResidentMb > 0,
          JSON.stringify(data),
        );
        assert.equal(data.Ratio, data.Perc50 / data.Peer);
      }
      assert.match(said[0], /p99 [\d.]+ ms, \d+ MB, peer [\d.]+: [\d.]+×/);
      const client = await clientOf(peer);
      const left = await client.list(pods, { namespace: "balsa-bench" });
      assert.equal(left.items.length, 0, "the peer is left as it was found");
      client.close();
    }),
);

systemTest("bench clients", ["go-client"], async () => {
  const items = await benchClients({ scale: QUICK_CLIENTS, samples: 1, only: [], say: () => {} });
  // The memory of a few pods is less than the garbage collector can free in the meantime.
  const memory = items.pop()!;
  assert(memory.data.JsonKb > 8 && memory.data.ResidentMb > 50, JSON.stringify(memory));
  check(items, 15);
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
    check(items, 1);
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
    check(items, 1);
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

systemTest("bench store", ["h2load", "etcd-3.5"], async () => {
  const only = ["put", "list", "watch", "lease", "half-put", "p99", "size"];
  const options = { scale: QUICK_STORE, samples: 1, peer: toolPath("etcd-3.5"), say: () => {} };
  const items = await benchStore({ ...options, only });
  check(items, 27);
  for (const { labels } of items) assert.match(labels.Name, /^Quick run, no result: /);
});

systemTest("bench store_kubernetes", ["etcd-3.5"], async () => {
  const sides = [balsaSide(), etcdSide(requireTool("etcd-3.5"))];
  const options = { phases: QUICK_PHASES, samples: 1, only: [], say: () => {} };
  const items = await benchStoreKubernetes({ ...options, sides });
  check(items, 6);
  for (const { data } of items) assert(data.CpuRatio > 0 && data.PeerOneClientPerc99 > 0);
});

systemTest("bench --list shows every benchmark with a result, and help its flags", [], async () => {
  const main = new URL("../../bench/main.ts", import.meta.url).pathname;
  const bench = (...args: string[]) => run(Deno.execPath(), ["run", "-A", "-q", main, ...args]);
  const { code, stdout } = await bench("--list");
  assert.equal(code, 0);
  const names = Array.from(stdout.matchAll(/^ {2}(\w+) {2,}\S/gm), ([, name]) => name);
  const results = [...Deno.readDirSync(new URL("../../bench/results", import.meta.url))]
    .map((file) => file.name.replace(".json", ""));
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

systemTest("bench cores", ["go-client", "kube-apiserver", "etcd-3.5"], async () => {
  const options = { scale: QUICK_CLIENTS, samples: 1, peer: testKubernetes(), say: () => {} };
  const items = await benchCores({ ...options, only: ["curve", "workers"] });
  const creates = items.filter(({ labels }) => labels.Name === "create a pod");
  for (const { data, labels } of creates.filter(({ labels }) => labels.Part === "workers")) {
    assert.equal(data.WorkerMicros > 0, labels.Workers !== "0", JSON.stringify(labels));
  }
  const [curve, workers] = coreTables(items);
  assert.deepEqual(curve[1].slice(0, 2), ["Balsa", "1"]);
  assert.equal(workers.length, 12);
  assert.doesNotMatch([curve, workers].join(), /NaN|undefined|Infinity/);
});
