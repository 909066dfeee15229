/** Tests of the effects that the UI predicts for a drain. */
import assert from "node:assert/strict";
import type { Pod } from "../../../api/schema/generated/core_v1.ts";
import type { PodDisruptionBudget } from "../../../api/schema/generated/policy_v1.ts";
import { planDrain } from "./plan_drain.ts";

const ownedBy = (kind: string, more: object = {}) => ({
  ownerReferences: [{ apiVersion: "apps/v1", kind, name: "o", controller: true, ...more }],
});
const SCRATCH = { volumes: [{ name: "work", emptyDir: {} }] };

const podOf = (metadata: object, spec: object = {}, phase = "Running") =>
  ({
    metadata: { name: "p", namespace: "n", labels: { app: "web" }, ...metadata },
    spec,
    status: { phase, conditions: [{ type: "Ready", status: "True" }] },
  }) as unknown as Pod;

Deno.test("drain protects the pods that kubectl drain protects", () => {
  const cases: readonly (readonly [Pod, string])[] = [
    [podOf(ownedBy("ReplicaSet")), "evicted"],
    [podOf({}), "evicted pod"],
    [podOf(ownedBy("ReplicaSet", { controller: false })), "evicted pod"],
    [podOf(ownedBy("DaemonSet", { controller: undefined })), "evicted pod"],
    [podOf(ownedBy("DaemonSet", { name: "deleted" })), "evicted pod"],
    [podOf(ownedBy("DaemonSet", { apiVersion: "example.com/v1" })), "evicted"],
    [podOf(ownedBy("ReplicaSet"), SCRATCH), "evicted data"],
    [podOf({}, SCRATCH, "Pending"), "evicted pod data"],
    [podOf({}, SCRATCH, "Succeeded"), "evicted"],
    [podOf(ownedBy("DaemonSet"), SCRATCH), "stays"],
    [podOf(ownedBy("DaemonSet"), {}, "Failed"), "evicted"],
    [podOf({ annotations: { "kubernetes.io/config.mirror": "x" } }, SCRATCH), "stays"],
  ];
  for (const [pod, expected] of cases) {
    const missingDaemonSets = new Set(["n/deleted"]);
    const [{ isEvicted, losses }] = planDrain({ pods: [pod], budgets: [], missingDaemonSets });
    const found = [isEvicted ? "evicted" : "stays", ...losses].join(" ");
    assert.equal(found, expected, JSON.stringify(pod));
  }
});

Deno.test("drain names the budgets that block an eviction", () => {
  const budgetOf = (name: string, disruptionsAllowed: number, namespace = "n") =>
    ({
      metadata: { name, namespace },
      spec: { selector: { matchLabels: { app: "web" } } },
      status: { disruptionsAllowed },
    }) as unknown as PodDisruptionBudget;
  const pods = ["a", "b"].map((name) => podOf({ name, ...ownedBy("ReplicaSet") }));
  const blocked = (...budgets: PodDisruptionBudget[]) =>
    planDrain({ pods, budgets, missingDaemonSets: new Set() }).filter((pod) => pod.isBlocked)
      .map(({ effects, name }) => `${name}: ${effects.at(-1)}`);
  assert.deepEqual(blocked(budgetOf("x", 2), budgetOf("y", 0, "other")), []);
  assert.deepEqual(blocked(budgetOf("x", 1)), ["b: Waits until PodDisruptionBudget x allows it."]);
  assert.equal(blocked(budgetOf("x", 0)).length, 2);
  assert.match(blocked(budgetOf("x", 2), budgetOf("y", 2))[0], /more than one .* \(x, y\)/);
});

Deno.test("drain warns if it can't end, and if evicted pods get no other node", () => {
  const nodes = [{ name: "a", labels: { disk: "ssd" }, isCordoned: true }, { name: "b" }];
  const warningsOf = (spec: object, desiredHealthy: number) => {
    const pods = ["a", "b"].map((name) => podOf({ name, ...ownedBy("StatefulSet") }, spec));
    const budgets = [{
      metadata: { name: "x", namespace: "n" },
      spec: { selector: { matchLabels: { app: "web" } } },
      status: { desiredHealthy, expectedPods: 2, disruptionsAllowed: 2 - desiredHealthy },
    }] as unknown as PodDisruptionBudget[];
    const planned = planDrain({ pods, budgets, nodes, missingDaemonSets: new Set() });
    return [...new Set(planned.flatMap(({ warnings }) => warnings))].sort();
  };
  assert.deepEqual(warningsOf({}, 1), []);
  assert.deepEqual(warningsOf({}, 2), [
    "The drain will not end: budget n/x allows no disruption (it needs 2 of 2 pods).",
  ]);
  assert.deepEqual(warningsOf({ nodeSelector: { disk: "ssd" } }, 1), [
    "Evicted pods of StatefulSet n/o stay pending: its only node, a, is cordoned.",
    "The drain will not end: budget n/x waits for replacements that get no node.",
  ]);
});
