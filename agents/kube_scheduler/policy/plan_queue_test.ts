/** Tests of queue policies with the real API server and controllers, in the virtual time of forks. */
import assert from "node:assert/strict";
import {
  budget,
  deployment,
  node,
  podsIn,
  podSpec,
  send,
  withFork,
} from "../../../tests/fork_objects.ts";
import type { KubeObject } from "../../api/meta.ts";
import { events, pods } from "../../api/resources.ts";
import type { Fork } from "../../lab/fork/fork.ts";
import { objectsOf, type Origin } from "../../lab/fork/image.ts";
import { estimateMillisOf } from "./job_attributes.ts";

const PODS = "/api/v1/namespaces/default/pods";
const APPS = "/apis/apps/v1/namespaces/default";
const GROUPS = "/apis/scheduling.k8s.io/v1beta1/namespaces/default/podgroups";

/** @param policy a built-in name, or the lines of a file in Python */
function withPolicy(
  policy: string | readonly string[],
  objects: readonly KubeObject[],
  run: (fork: Fork) => Promise<void>,
): Promise<void> {
  const source: Origin["policy"] = typeof policy === "string"
    ? policy
    : { path: "/mine.py", text: policy.join("\n") };
  return withFork(objects, async (plain, keep) => {
    Object.assign(plain.origin, { policy: source });
    await run(keep(plain.from(plain.start)));
  });
}

function createPod(fork: Fork, name: string, cpu: number, spec: object = {}, duration = "1h") {
  return send(fork, "POST", PODS, {
    metadata: { name, annotations: { "balsa.dev/duration": duration } },
    spec: podSpec(cpu, { restartPolicy: "Never", ...spec }),
  });
}

/** "name@node" of the pods that have not finished, without the suffixes of controllers. */
async function places(fork: Fork): Promise<string> {
  return (await podsIn(fork)).filter(({ status }) => status.phase !== "Succeeded")
    .map(({ metadata, spec }) => `${metadata.name!.split("-")[0]}@${spec.nodeName ?? ""}`).join(
      " ",
    );
}

async function reasonOf(fork: Fork, name: string): Promise<string> {
  const pod = (await podsIn(fork)).find(({ metadata }) => metadata.name!.startsWith(name))!;
  return pod.status.conditions.find(({ type }: KubeObject) => type === "PodScheduled").message;
}

Deno.test("the estimate is the annotation, the deadline, or the duration of a simulated pod", () => {
  const of = (annotations: Record<string, string>, activeDeadlineSeconds?: number) =>
    estimateMillisOf({
      metadata: { annotations },
      spec: { containers: [], activeDeadlineSeconds },
    });
  const duration = { "balsa.dev/duration": "3s" };
  assert.deepEqual(
    [of({ "balsa.dev/estimate": "1s", ...duration }, 2), of(duration, 2), of(duration), of({})],
    [1000, 2000, 3000, Infinity],
  );
});

Deno.test("easy-backfill starts a pod only if its deadline precedes the reservation", () =>
  withPolicy("easy-backfill", [node("a", 4)], async (fork) => {
    await createPod(fork, "first", 3, { activeDeadlineSeconds: 3700 });
    await createPod(fork, "wide", 4, { activeDeadlineSeconds: 3700 });
    await createPod(fork, "long", 1, { activeDeadlineSeconds: 7200 }, "10m");
    await createPod(fork, "short", 1, { activeDeadlineSeconds: 1800 }, "10m");
    assert.equal(await places(fork), "first@a long@ short@a wide@");
    assert.match(
      await reasonOf(fork, "wide"),
      /^policy easy-backfill: .* has reserved a for the job/,
    );
    assert.match(await reasonOf(fork, "long"), /would delay a reservation/);
    await fork.advance(3_610_000);
    assert.equal(await places(fork), "long@ wide@a");
  }));

Deno.test("an evicted pod is deleted before its room is used; its replacement is the same job", () =>
  withPolicy(
    [
      "def schedule(cluster):",
      "    for job in cluster.pending():",
      "        assert job.id < 2",
      "        if job.name == 'urgent':",
      "            for victim in cluster.victims(job, cluster.running()): cluster.evict(victim)",
      "        cluster.start(job)",
    ],
    [node("a", 4), deployment("web", 1, podSpec(3))],
    async (fork) => {
      await fork.advance(1000);
      const writes: string[] = [];
      await fork.listen(() => {
        const image = { entries: fork.entries, nowMillis: 0, revision: 0 };
        const bound = objectsOf(image, pods).filter(({ spec }) => spec.nodeName);
        writes.push(bound.map(({ metadata }) => metadata.name!.split("-")[0]).join());
      });
      await createPod(fork, "urgent", 3);
      assert.equal(await places(fork), "urgent@a web@");
      assert.deepEqual([...new Set(writes)], ["web", "", "urgent"]);
      const messages = objectsOf(await fork.image(), events).map(({ message }) => message);
      assert(messages.some((it) => /^the policy mine.py evicted job web-/.test(it)));
      await fork.advance(3_610_000);
      assert.equal(await places(fork), "web@a");
      assert.equal(fork.policyProblem, "");
    },
  ));

Deno.test("a migration binds the replacement to the target; a pod without a controller stays", () =>
  withPolicy(
    [
      "def schedule(cluster):",
      "    for job in cluster.pending(): cluster.bind(job, 'a')",
      "    for job in cluster.running():",
      "        if len(cluster.nodes()) == 2 and job.nodes == ['a'] and job.is_evictable:",
      "            cluster.migrate(job, 'b')",
    ],
    [node("a", 4), {
      ...deployment("db", 2, podSpec(1), { serviceName: "db" }),
      kind: "StatefulSet",
    }],
    async (fork) => {
      await createPod(fork, "bare", 1);
      assert.equal(await places(fork), "bare@a db@a db@a");
      await send(fork, "POST", "/api/v1/nodes", node("b", 4));
      await fork.advance(60_000);
      assert.equal(await places(fork), "bare@a db@b db@b");
      assert.equal(fork.policyProblem, "");
    },
  ));

Deno.test("a policy stops no more pods than their PodDisruptionBudget allows", () =>
  withPolicy(
    [
      "def schedule(cluster):",
      "    for job in cluster.pending():",
      "        running = cluster.running()",
      "        if job.name == 'wide':",
      "            assert cluster.victims(job, running) is None",
      "        if job.name == 'urgent':",
      "            assert len(cluster.victims(job, running)) == 1",
      "            assert [cluster.evict(it) for it in running] == [True, False, False]",
      "            assert not cluster.migrate(running[2], 'a')",
      "        cluster.start(job)",
    ],
    [node("a", 3), deployment("web", 3, podSpec(1)), budget("web", { minAvailable: 2 })],
    async (fork) => {
      await fork.advance(10_000);
      await createPod(fork, "wide", 2);
      await createPod(fork, "urgent", 1);
      await fork.advance(60_000);
      assert.equal(fork.policyProblem, "");
      const placed = (await places(fork)).split(" ").sort().join(" ");
      assert.equal(placed, "urgent@a web@ web@a web@a wide@");
    },
  ));

Deno.test("a job whose Job backs off stays the same job, and its time stands still", () =>
  withPolicy(
    [
      "def schedule(cluster):",
      "    for change in cluster.changes:",
      "        assert change.job is None or change.job.id == 0, 'it is another job'",
      "    job = cluster.job(0)",
      "    if job is None: return",
      "    if job.state == 'pending':",
      "        assert (cluster.first() is None) == (not cluster.start(job))",
      "    elif job.ran_millis >= 60_000 * (1 + len(stops)):",
      "        assert job.ran_millis == 60_000 * (1 + len(stops)), job.ran_millis",
      "        stops.append(cluster.evict(job) if len(stops) % 2 else cluster.migrate(job, 'a'))",
      "        assert len(stops) < 7, 'seventh stop after %d minutes' % ((cluster.now_millis - job.arrival_millis) / 60_000)",
      "    if job.state == 'running':",
      "        cluster.wake(cluster.now_millis + 60_000 * (1 + len(stops)) - job.ran_millis)",
      "stops = []",
    ],
    [node("a", 4)],
    async (fork) => {
      const rules = [{ action: "Ignore", onPodConditions: [{ type: "DisruptionTarget" }] }];
      await send(fork, "POST", "/apis/batch/v1/namespaces/default/jobs", {
        metadata: { name: "train" },
        spec: {
          podFailurePolicy: { rules },
          template: {
            metadata: { annotations: { "balsa.dev/duration": "5h" } },
            spec: podSpec(1, { restartPolicy: "Never" }),
          },
        },
      });
      await fork.advance(3_600_000);
      // Seven minutes of work, and delays of 10, 20, … 320 s.
      assert.match(fork.policyProblem, /seventh stop after 17 minutes/);
    },
  ));

Deno.test("a gang is one job, and a resize deletes or binds some of its pods", () =>
  withPolicy(
    [
      "def schedule(cluster):",
      "    for job in cluster.running():",
      "        if job.pods > 1 and cluster.first(): cluster.resize(job, job.min_pods)",
      "    cluster.start_fitting()",
      "    for job in cluster.running(): cluster.resize(job, job.pods)",
    ],
    [node("a", 4)],
    async (fork) => {
      const spec = { schedulingPolicy: { gang: { minCount: 2 } } };
      await send(fork, "POST", GROUPS, { metadata: { name: "train" }, spec });
      const member = podSpec(1, { schedulingGroup: { podGroupName: "train" } });
      await send(fork, "POST", `${APPS}/deployments`, deployment("train", 4, member));
      const sorted = async () => (await places(fork)).split(" ").sort().join(" ");
      await fork.advance(5000);
      assert.equal(await sorted(), "train@a train@a train@a train@a");
      await createPod(fork, "other", 2);
      assert.equal(await sorted(), "other@a train@ train@ train@a train@a");
      await fork.advance(3_610_000);
      assert.equal(await sorted(), "train@a train@a train@a train@a");
      assert.equal(fork.policyProblem, "");
    },
  ));

Deno.test("a stopped pod without a replacement ends its job", () =>
  withPolicy("srtf", [node("a", 4), deployment("web", 1, podSpec(3))], async (fork) => {
    await fork.advance(1000);
    await send(fork, "POST", "/api/v1/namespaces/default/resourcequotas", {
      metadata: { name: "no-more" },
      spec: { hard: { pods: "0" }, scopes: ["NotTerminating"] },
    });
    await createPod(fork, "short", 3, { activeDeadlineSeconds: 60 }, "10s");
    assert.equal(await places(fork), "short@a");
    await fork.advance(180_000);
    await createPod(fork, "next", 4, { activeDeadlineSeconds: 9000 });
    assert.equal(await places(fork), "next@a");
  }));

Deno.test("a policy sees a pod when its gate opens, and the toleration that it gets later", () => {
  const taint = { key: "special", effect: "NoSchedule" };
  return withPolicy("fifo", [{ ...node("a", 4), spec: { taints: [taint] } }], async (fork) => {
    await createPod(fork, "gated", 1, { schedulingGates: [{ name: "example.com/wait" }] });
    const patch = (spec: object) => send(fork, "PATCH", `${PODS}/gated`, { spec });
    assert.doesNotMatch(await reasonOf(fork, "gated"), /fifo/);
    await patch({ schedulingGates: null });
    assert.match(await reasonOf(fork, "gated"), /^policy fifo: .*taint/);
    const [{ spec: { tolerations = [] } }] = await podsIn(fork);
    await patch({ tolerations: [...tolerations, taint] });
    assert.equal(await places(fork), "gated@a");
  });
});

Deno.test("a policy can't delay DaemonSets; after its failure, the pods that it held are scheduled", () => {
  const { spec: { replicas: _replicas, ...spec } } = deployment("agent", 0, podSpec(1));
  return withPolicy(
    [
      "def schedule(cluster):",
      "    for job in cluster.pending():",
      "        if job.name == 'last': cluster.start(job); cluster.bind(job, 'a')",
      "        cluster.hold(job)",
    ],
    [node("a", 4), { apiVersion: "apps/v1", kind: "DaemonSet", metadata: { name: "agent" }, spec }],
    async (fork) => {
      await createPod(fork, "held", 1);
      assert.equal(await places(fork), "agent@a held@");
      assert.match(await reasonOf(fork, "held"), /^policy mine.py: .*holds the job/);
      await createPod(fork, "last", 1);
      assert.match(fork.policyProblem, /^bind of job last: it is running.* \(mine.py, line 3\)/);
      await createPod(fork, "next", 1);
      await createPod(fork, "surplus", 1);
      assert.equal(await places(fork), "agent@a held@a last@a next@a surplus@");
    },
  );
});

Deno.test("a fork keeps the order of pending pods that were created in one second", () =>
  withPolicy("fifo", [node("a", 1)], async (fork) => {
    for (const name of ["block", "z", "x", "w"]) await createPod(fork, name, 1, {}, "1m");
    const copy = fork.from(await fork.image());
    try {
      await copy.advance(70_000);
      assert.equal(await places(copy), "w@ x@ z@a");
      await copy.advance(60_000);
      assert.equal(await places(copy), "w@ x@a");
    } finally {
      await copy.close();
    }
  }));

Deno.test("a built-in placement chooses the nodes", () =>
  withPolicy(
    "best-fit",
    [node("a", 8), node("b", 4), deployment("web", 3, podSpec(1))],
    async (fork) => {
      await fork.advance(1000);
      assert.equal(await places(fork), "web@b web@b web@b");
    },
  ));
