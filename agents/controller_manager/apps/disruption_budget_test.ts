/**
 * Tests of the number of disruptions that a PodDisruptionBudget allows, as upstream's disruption
 * controller counts them.
 */
import assert from "node:assert/strict";
import { memoryView } from "../../../tests/fakes/memory_view.ts";
import type { KubeObject } from "../../api/meta.ts";
import { deployments, disruptionBudgets, pods, replicaSets } from "../../api/resources.ts";
import type { PodDisruptionBudget } from "../../api/types.ts";
import { ServedKinds } from "../kinds/served_kinds.ts";
import { disruptionController } from "./plan_disruption_budget.ts";

const controller = disruptionController(new ServedKinds());
const NOW = Date.parse("2026-01-02T03:04:05Z");
const at = (secondsAgo: number) =>
  new Date(NOW - secondsAgo * 1000).toISOString().replace(".000", "");

const owned = (kind: string, name: string) => [
  {
    apiVersion: kind === "Job" ? "batch/v1" : "apps/v1",
    kind,
    name,
    uid: `${kind} ${name}`,
    controller: true,
  },
];

interface PodCase {
  readonly ready?: boolean;
  readonly going?: boolean;
  readonly owner?: string;
}

function podOf(name: string, { ready = true, going, owner = "ReplicaSet" }: PodCase): KubeObject {
  return {
    metadata: {
      namespace: "n",
      name,
      labels: { app: "web" },
      ...(going && { deletionTimestamp: at(1) }),
      ...(owner !== "" && { ownerReferences: owned(owner, "web-1") }),
    },
    spec: { containers: [] },
    status: { conditions: [{ type: "Ready", status: ready ? "True" : "False" }] },
  };
}

function plan(spec: object, all: readonly PodCase[], status?: object, replicas = all.length) {
  const view = memoryView(controller, [
    [disruptionBudgets, [{
      metadata: { namespace: "n", name: "b", generation: 3 },
      spec: { selector: { matchLabels: { app: "web" } }, ...spec },
      ...(status && { status }),
    }]],
    [pods, all.map((one, index) => podOf(`p${index}`, one))],
    [replicaSets, [{
      metadata: {
        namespace: "n",
        name: "web-1",
        uid: "ReplicaSet web-1",
        ownerReferences: owned("Deployment", "web"),
      },
      spec: { replicas: 99 },
    }]],
    [deployments, [{
      metadata: { namespace: "n", name: "web", uid: "Deployment web" },
      spec: { replicas },
    }]],
  ]);
  const actions = controller.plan("n/b", { view, nowMillis: NOW });
  const update = actions.find((action) => action.kind === "update");
  const written = update?.kind === "update" ? update.object as PodDisruptionBudget : undefined;
  const events = actions.flatMap((action) => action.kind === "event" ? [action.reason] : []);
  const requeue = actions.find((action) => action.kind === "requeue");
  return { status: written?.status, events, requeue };
}

Deno.test("disruption budget: disruptionsAllowed is the number of healthy pods minus the required ones", () => {
  const four = [{}, {}, {}, {}];
  const cases: readonly [string, object, readonly PodCase[], number, number][] = [
    ["a number must stay", { minAvailable: 3 }, four, 1, 3],
    ["a share must stay, rounded up", { minAvailable: "60%" }, four, 1, 3],
    ["a number may be away", { maxUnavailable: 1 }, four, 1, 3],
    ["a share may be away, rounded up", { maxUnavailable: "30%" }, four, 2, 2],
    ["unready ones are away already", { maxUnavailable: 1 }, [...four, { ready: false }], 0, 4],
    ["so are those that go", { maxUnavailable: 1 }, [...four, { going: true }], 0, 4],
    ["more than there are may be away", { maxUnavailable: 9 }, four, 4, 0],
    ["neither field", {}, four, 0, 0],
    ["no pods", { maxUnavailable: 1 }, [], 0, 0],
  ];
  for (const [name, spec, all, allowed, desired] of cases) {
    const { status } = plan(spec, all);
    assert.equal(status?.disruptionsAllowed, allowed, name);
    assert.equal(status?.desiredHealthy, desired, name);
    assert.equal(status?.observedGeneration, 3, name);
    assert.equal(status?.conditions?.[0].status, allowed > 0 ? "True" : "False", name);
  }
});

Deno.test("disruption budget: the expected number of pods is the scale of the Deployment, not of its ReplicaSets", () => {
  assert.equal(plan({ maxUnavailable: 1 }, [{}, {}], undefined, 5).status?.expectedPods, 5);
});

Deno.test("disruption budget: allows no disruption if the expected pods can't be counted, and reports the reason", () => {
  const { status, events } = plan({ maxUnavailable: 1 }, [{ owner: "Job" }], {
    disruptionsAllowed: 1,
  });
  assert.equal(status?.disruptionsAllowed, 0);
  assert.equal(status?.conditions?.[0].reason, "SyncFailed");
  assert.match(status?.conditions?.[0].message ?? "", /^jobs.batch does not implement the scale/);
  assert.deepEqual(events, ["CalculateExpectedPodCountFailed"]);
  assert.deepEqual(plan({ maxUnavailable: 1 }, [{}, { owner: "" }]).events, ["UnmanagedPods"]);
  assert.deepEqual(plan({ minAvailable: 1 }, [{}, { owner: "" }]).events, []);
});

Deno.test("disruption budget: an allowed eviction counts for two minutes, or until the pod is deleted", () => {
  const status = { disruptedPods: { p0: at(30), p1: at(180), gone: at(1) } };
  const found = plan({ minAvailable: 1 }, [{}, {}, {}], status);
  assert.deepEqual(found.status?.disruptedPods, { p0: at(30) });
  assert.equal(found.status?.currentHealthy, 2);
  assert.deepEqual(found.events, ["NotDeleted"]);
  assert.deepEqual(found.requeue, { kind: "requeue", afterMillis: 90_000 });
});

Deno.test("disruption budget: an unchanged status is not written", () => {
  const { status } = plan({ minAvailable: 1 }, [{}, {}]);
  assert.deepEqual(plan({ minAvailable: 1 }, [{}, {}], status), {
    status: undefined,
    events: [],
    requeue: undefined,
  });
});

Deno.test("disruption budget: a pod that becomes unready or is deleted is counted again", () => {
  const watch = controller.watches.find(({ resource }) => resource === pods);
  const isIgnored = (now: PodCase, old: PodCase) =>
    watch?.ignoreUpdate?.(podOf("p", now), podOf("p", old));
  assert.equal(isIgnored({}, {}), true);
  assert.equal(isIgnored({ ready: false }, {}), false);
  assert.equal(isIgnored({ going: true }, {}), false);
  assert.equal(isIgnored({ owner: "" }, {}), false);
});

Deno.test("disruption budget: a pod that several budgets select gets a warning", () => {
  const warnings = (app: string, count: number) => {
    const budget = (name: string, app: string) => ({
      metadata: { namespace: "n", name },
      spec: { selector: { matchLabels: { app } }, minAvailable: 1 },
    });
    const view = memoryView(controller, [
      [disruptionBudgets, [budget("a", app), budget("b", "web")]],
      [pods, Array.from({ length: count }, (_, index) => podOf(`p${index}`, {}))],
    ]);
    return controller.plan("n/b", { view, nowMillis: NOW })
      .flatMap((one) =>
        one.kind === "event" ? `${one.about.metadata.name} ${one.reason} ${one.message}` : []
      );
  };
  assert.match(warnings("web", 1).join(), /^p0 MultiplePodDisruptionBudgets .*\(a, b\)/);
  assert.equal(warnings("web", 30).length, 10);
  assert.deepEqual(warnings("other", 1), []);
});
