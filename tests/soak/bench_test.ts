/** Runs the benchmarks at their smallest size, except those of `tests/clients/bench_test.ts`. */
import assert from "node:assert/strict";
import { benchApiserver, QUICK as QUICK_API } from "../../bench/apiserver.ts";
import { API_ROWS } from "../../bench/apiserver/rows.ts";
import { benchGroups } from "../../bench/clients.ts";
import { benchDns } from "../../bench/dns.ts";
import { benchKubelet } from "../../bench/kubelet.ts";
import { benchIngress } from "../../bench/ingress.ts";
import { benchMicro } from "../../bench/micro.ts";
import { benchScaling } from "../../bench/scaling.ts";
import { chartGroups, QUICK_CHARTS } from "../../bench/scheduler_charts.ts";
import { benchDecisions } from "../../bench/scheduler_decisions.ts";
import { benchServer } from "../../bench/server.ts";
import { benchServices } from "../../bench/services.ts";
import { benchSoak } from "../../bench/soak.ts";
import { benchStore, QUICK as QUICK_STORE } from "../../bench/store.ts";
import { testKubernetes } from "../../bench/apiserver/kubernetes.ts";
import { benchUp } from "../../bench/up.ts";
import { benchWorkloads } from "../../bench/workloads.ts";
import { benchWrites } from "../../bench/writes.ts";
import { writesTable } from "../../bench/writes_table.ts";
import { projectRoot } from "../source_tree.ts";
import { pods } from "../../agents/api/resources.ts";
import { clientOf, HOLLOW, withCluster } from "../system/cluster.ts";
import { CONTAINERD_NEEDS } from "../system/containerd.ts";
import { requireTool, systemTest } from "../system/tools.ts";
import { checkResults } from "../system/bench_results.ts";

/** For rows that send some thousand requests per second of their scale; h2load needs whole seconds. */
const FEW_REQUESTS = { ...QUICK_API, seconds: 1 / 8, listed: 100, crowd: 200 };

systemTest("bench up", ["kubectl-1.36", "kube-apiserver", "etcd-3.5"], async () => {
  const sizes = { idleSeconds: 2, replicas: 20, readyRuns: 1, idleNodes: [3, 50] };
  const items = await benchUp({ ...sizes, peer: testKubernetes() });
  checkResults(items, 7);
  assert.deepEqual(items.filter(({ data }) => data.Peer > 0).map(({ unit }) => unit), [
    "ms",
    "ms",
    "MiB",
  ]);
});

systemTest(
  "bench server",
  ["kubectl-1.36", "nft", ...CONTAINERD_NEEDS],
  async () => checkResults(await benchServer({ only: [], idleSeconds: 1, pods: 200, runs: 1 }), 6),
);

systemTest("bench micro", [], async () => {
  checkResults(await benchMicro(2), 13);
});

systemTest(
  "bench charts: more nodes, a backlog and preemption",
  ["go-client", "kube-scheduler"],
  async () => {
    const peer = { apiserver: "", etcd: "", scheduler: requireTool("kube-scheduler") };
    const only = ["charts-large", "charts-backlog", "charts-preemption"];
    const items = await benchGroups(chartGroups(QUICK_CHARTS), {
      isQuick: true,
      samples: 1,
      only,
      peer,
      say: () => {},
    });
    checkResults(items, 3);
    const [large, backlog, preemption] = items.map(({ data }) => data);
    assert(large.Pods > 4 * backlog.Pods, JSON.stringify(large));
    assert(preemption.Victims > 0 && preemption.PeerVictims > 0, JSON.stringify(preemption));
  },
);

systemTest("bench decisions", [], () => {
  const sizes = { nodes: 120, templates: 30, percent: 5, pods: 60, rounds: 2, bigNodes: 2000 };
  const [items, again] = [0, 1].map(() => benchDecisions({ ...sizes, only: [] }));
  for (const [at, { data, labels }] of items.entries()) {
    assert(Number.isFinite(data.Perc50), `${labels.Name} ${labels.Metric}`);
    if (labels.Metric !== "case") continue;
    const isInVain = labels.Name === "preempt-in-vain";
    assert.equal(data.Bound === 0, isInVain, labels.Name);
    assert.equal(labels.Hash, again[at].labels.Hash, labels.Name);
    if (labels.Name.includes("preempt") && !isInVain) assert(data.Victims > 0, labels.Name);
  }
  return Promise.resolve();
});

systemTest("bench dns", ["dnsperf"], async () => {
  checkResults(await benchDns({ services: 10, seconds: 1 }), 3);
});

systemTest(
  "bench kubelet",
  CONTAINERD_NEEDS,
  async () => checkResults(await benchKubelet({ pods: 2, rounds: 1, idleSeconds: 1 }), 9),
);

systemTest("bench ingress", ["h2load", "nginx"], async () => {
  checkResults(await benchIngress({ requests: 200, rounds: 1 }), 8);
});

systemTest("bench services", ["root", "ip", "nft", "conntrack"], async () => {
  checkResults(await benchServices({ services: 20, endpoints: 3, changes: 2 }), 4);
});

systemTest("bench workloads", [], async () => {
  const sizes = { nodes: 5, replicas: 20, completions: 10, objects: 50 };
  checkResults(await benchWorkloads({ only: [], idleSeconds: 1, ...sizes }), 4);
});

systemTest("bench scaling", [], async () => {
  const items = await benchScaling({
    only: [],
    pods: 1,
    nodes: 1,
    watches: 1,
    applications: 1,
    writes: 8,
  });
  assert.equal(items.length, 13);
  for (const { data, labels } of items) {
    assert.deepEqual(Object.keys(data), ["Times1", "Times10", "Times100"]);
    assert(Object.values(data).every((micros) => micros > 0 && micros < Infinity), labels.Name);
  }
});

systemTest("bench soak", [], async () => {
  const lines: string[] = [];
  const sizes = { minutes: 2, restMinutes: 1, nodes: 5, pods: 20, eventTtl: 60 };
  const say = (line: string) => void lines.push(line);
  checkResults(await benchSoak({ ...sizes, minuteMillis: 2000, say }), 2);
  assert.match(lines[2], /^ +2 +\d+ +\d+ +\d+ +\d+ +\d+$/);
});

systemTest("bench apiserver", ["h2load"], async () => {
  const timed = ["get", "get-many", "watch"];
  const counted = API_ROWS.map(({ id }) => id).filter((id) => ![...timed, "leases"].includes(id));
  const options = { samples: 1, peerKubeconfig: null, say: () => {} };
  checkResults(await benchApiserver({ ...options, scale: QUICK_API, only: timed }), timed.length);
  checkResults(
    await benchApiserver({ ...options, scale: FEW_REQUESTS, only: counted }),
    counted.length,
  );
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
      checkResults(items, 1);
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

systemTest("bench store", ["h2load", "etcd-3.5"], async () => {
  const only = ["put", "list", "watch", "lease", "half-put", "p99", "size"];
  const options = { scale: QUICK_STORE, samples: 1, peer: requireTool("etcd-3.5"), say: () => {} };
  const items = await benchStore({ ...options, only });
  checkResults(items, 27);
  for (const { labels } of items) assert.match(labels.Name, /^Quick run, no result: /);
});

systemTest("bench writes", ["go-client", "kube-apiserver", "etcd-3.5"], async () => {
  const items = await benchWrites({
    ...{ size: 4, warmUp: 1, turns: 1, pods: 12, samples: 1, only: [], isQuick: true },
    earlier: { name: "the same", root: projectRoot() },
    peer: testKubernetes(),
    say: () => {},
  });
  checkResults(items, 45);
  const compared = items.filter(({ labels }) => !("Servers" in labels));
  assert(items[0].data.PeerRatio > 0 && compared.every(({ data }) => data.EarlierRatio > 0));
  assert.doesNotMatch(writesTable(items).join(), /NaN|undefined|Infinity/);
});
