/** Tests of the advice about a change. */
import assert from "node:assert/strict";
import { budget, deployment, node, podSpec, send, withFork } from "../../../tests/fork_objects.ts";
import type { KubeObject } from "../../api/meta.ts";
import { LAST_APPLIED } from "../../api/patch/apply/apply.ts";
import type { ApplyAdvice } from "../fork/reports.ts";
import { adviseApply } from "./apply.ts";

const NODES = [node("a", 4), node("b", 4)];

async function adviceFor(cluster: KubeObject[], change: KubeObject[]): Promise<ApplyAdvice> {
  let advice: ApplyAdvice | undefined;
  await withFork([...NODES, ...cluster], async (fork) => {
    await fork.advance(60_000);
    advice = await adviseApply(fork.from(await fork.image()), change, "default");
  });
  return advice!;
}

Deno.test("a rollout that fits completes, and reaches a budget that it ignores", async () => {
  const more = { minReadySeconds: 60, strategy: { type: "Recreate" } };
  const { succeeds, rollouts: [rollout], budgets, pods, report } = await adviceFor(
    [deployment("web", 4, podSpec(1), more), budget("web", { minAvailable: 3 })],
    [deployment("web", 4, podSpec(1, {}, "app:2"), more)],
  );
  assert(succeeds);
  assert.equal(report.summary[0], "The change succeeds, but violates 1 disruption budget.");
  assert(
    rollout.state === "complete" && rollout.seconds! >= 60 && rollout.seconds! < 70,
    JSON.stringify(rollout),
  );
  assert.match(budgets[0].message, /^violated: 0 pods healthy, 3 needed/);
  assert.equal(pods.filter(({ replaces }) => replaces !== "").length, 4);
});

Deno.test("a rollout stalls without room, or at a quota", async () => {
  const strategy = { rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } };
  const [before, after] = ["app:1", "app:2"].map((image) =>
    deployment("web", 4, podSpec(2, {}, image), { strategy })
  );
  const full = await adviceFor([before], [after]);
  assert.deepEqual([full.succeeds, full.rollouts[0].state], [false, "stalled"]);
  assert.match(full.pods[0].detail, /2 Insufficient cpu/);
  const quota = {
    apiVersion: "v1",
    kind: "ResourceQuota",
    metadata: { name: "team" },
    spec: { hard: { pods: "4" } },
  };
  const limited = await adviceFor([node("c", 4), quota, before], [after]);
  assert.match(limited.rollouts[0].detail, /exceeded quota: team/);
  assert.deepEqual(limited.quotas.map(({ object }) => object), ["default/team"]);
  assert.equal(limited.rollouts[0].state, "stalled");
});

Deno.test("preempted pods and rejected objects are named; objects are created in order", async () => {
  const inShop = {
    ...deployment("urgent", 1, podSpec(4, { priorityClassName: "high" })),
    metadata: { name: "urgent", namespace: "shop" },
  };
  const { succeeds, evicted, rejected, rollouts } = await adviceFor([
    deployment("web", 4, podSpec(2)),
  ], [
    inShop,
    {
      apiVersion: "scheduling.k8s.io/v1",
      kind: "PriorityClass",
      metadata: { name: "high" },
      value: 9,
    },
    { apiVersion: "v1", kind: "Namespace", metadata: { name: "shop" } },
    deployment("wrong", -1, podSpec(1)),
    { apiVersion: "example.com/v1", kind: "Widget", metadata: { name: "w" } },
  ]);
  assert.deepEqual([succeeds, evicted.length, rollouts[0].state], [false, 2, "complete"]);
  assert.match(evicted[0].object, /^default\/web-/);
  assert.match(rejected[0].message, /spec.replicas: Invalid value/);
  assert.match(rejected[1].message, /no kind Widget/);
});

Deno.test("fields of a client-side apply are removed if the manifest lacks them", async () => {
  const old = deployment("web", 2, podSpec(2));
  const annotations = { [LAST_APPLIED]: JSON.stringify(old) };
  const applied = { ...old, metadata: { name: "web", annotations } };
  const containers = [{ name: "web", image: "app:2", resources: { requests: { cpu: "3" } } }];
  const change = [
    deployment("web", 2, { containers }, { strategy: { rollingUpdate: { maxUnavailable: 1 } } }),
  ];
  const withoutManagers = await adviceFor([applied], change);
  assert(withoutManagers.succeeds, JSON.stringify(withoutManagers.report.sections));
  await withFork(NODES, async (fork) => {
    const path = "/apis/apps/v1/namespaces/default/deployments";
    await send(fork, "POST", `${path}?fieldManager=kubectl-client-side-apply`, applied);
    const { succeeds, report } = await adviseApply(await fork.fork(), change, "default");
    assert(succeeds, JSON.stringify(report.sections));
  });
});
