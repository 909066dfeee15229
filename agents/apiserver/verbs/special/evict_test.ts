/** Tests of evictions and PodDisruptionBudgets, with upstream's messages. */
import assert from "node:assert/strict";
import {
  apiTest,
  podNamed,
  type RealApi,
  type TestResponse,
} from "../../../../tests/fakes/api_server.ts";
import type { Pod } from "../../../api/schema/generated/core_v1.ts";
import type { PodDisruptionBudget } from "../../../api/schema/generated/policy_v1.ts";
import { evaluateEviction } from "./evaluate_eviction.ts";

const PODS = "/api/v1/namespaces/default/pods";
const BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets";
const NOW = "2026-01-01T00:00:00Z";

const podThatIs = (ready: "True" | "False"): Pod => ({
  metadata: { name: "p" },
  spec: { containers: [] },
  status: { phase: "Running", conditions: [{ type: "Ready", status: ready }] },
});

const budget = (
  status: object,
  spec: PodDisruptionBudget["spec"] = {},
): PodDisruptionBudget => ({
  metadata: { name: "b", generation: 1 },
  spec,
  status: { observedGeneration: 1, ...status },
});

const refusedSync = [{
  type: "DisruptionAllowed",
  status: "False",
  reason: "SyncFailed",
  message: "no scale",
  lastTransitionTime: NOW,
}];

/** Expected result of an eviction: `free`, `pinned`, `spends`, or the cause of its rejection. */
const CASES: readonly (readonly [ready: "True" | "False", PodDisruptionBudget, string])[] = [
  ["True", budget({ disruptionsAllowed: 1 }), "spends"],
  ["False", budget({ disruptionsAllowed: 1 }), "spends"],
  [
    "True",
    budget({ observedGeneration: 0 }),
    "The disruption budget b is still being processed by the server.",
  ],
  [
    "True",
    budget({ desiredHealthy: 2, currentHealthy: 1 }),
    "The disruption budget b needs 2 healthy pods and has 1 currently",
  ],
  [
    "True",
    budget({ desiredHealthy: 1, currentHealthy: 2 }),
    "The disruption budget b does not allow evicting pods currently",
  ],
  [
    "True",
    budget({ conditions: refusedSync }),
    "The disruption budget b does not allow evicting pods currently because it failed sync: " +
    "no scale",
  ],
  ["False", budget({ desiredHealthy: 1, currentHealthy: 1 }), "pinned"],
  [
    "False",
    budget({ desiredHealthy: 2, currentHealthy: 1 }),
    "The disruption budget b needs 2 healthy pods and has 1 currently",
  ],
  ["False", budget({}, { unhealthyPodEvictionPolicy: "AlwaysAllow" }), "pinned"],
  [
    "False",
    budget({ observedGeneration: 0 }, { unhealthyPodEvictionPolicy: "AlwaysAllow" }),
    "pinned",
  ],
  [
    "True",
    budget({}, { unhealthyPodEvictionPolicy: "AlwaysAllow" }),
    "The disruption budget b needs 0 healthy pods and has 0 currently",
  ],
];

Deno.test("eviction: allowed by the PodDisruptionBudget, or rejected with the reason", () => {
  for (const [ready, of, expected] of CASES) {
    const verdict = evaluateEviction(podThatIs(ready), [of], Date.parse(NOW));
    const found = verdict.kind === "refused"
      ? verdict.error.status.details?.causes?.[0].message
      : verdict.kind === "spends"
      ? "spends"
      : verdict.isPinned
      ? "pinned"
      : "free";
    assert.equal(found, expected);
  }
  const last = evaluateEviction(
    podThatIs("True"),
    [budget({ disruptionsAllowed: 1 })],
    Date.parse(NOW),
  );
  assert.ok(last.kind === "spends");
  assert.deepEqual(last.next.status?.disruptedPods, { p: NOW });
  assert.equal(last.next.status?.conditions?.[0].reason, "InsufficientPods");
});

async function must(response: Promise<TestResponse>): Promise<TestResponse> {
  const found = await response;
  assert.ok(found.status < 300, found.text);
  return found;
}

function report(api: RealApi, path: string, status: object): Promise<TestResponse> {
  const headers = { "content-type": "application/merge-patch+json" };
  return must(api.ask("PATCH", `${path}/status`, { status }, { headers }));
}

/** Creates a running but unready pod on a node, and a budget without a status. */
async function prepare(api: RealApi, spec: object): Promise<void> {
  const pod = podNamed("p", { app: "a" });
  await must(api.ask("POST", PODS, { ...pod, spec: { ...pod.spec, nodeName: "n1" } }));
  await report(api, `${PODS}/p`, {
    phase: "Running",
    conditions: [{ type: "Ready", status: "False" }],
  });
  const selector = { matchLabels: { app: "a" } };
  const made = { metadata: { name: "b" }, spec: { minAvailable: 1, selector, ...spec } };
  await must(api.ask("POST", BUDGETS, made));
}

const evict = (api: RealApi, query = "") =>
  api.ask("POST", `${PODS}/p/eviction${query}`, {
    apiVersion: "policy/v1",
    kind: "Eviction",
    metadata: { name: "p" },
  });

apiTest("eviction: rejected with 429 until the budget's status is up to date", async (api) => {
  await prepare(api, {});
  const { status, json } = await evict(api);
  assert.equal(status, 429);
  assert.equal(json.message, "Cannot evict pod as it would violate the pod's disruption budget.");
  assert.deepEqual(json.details, {
    causes: [{
      reason: "DisruptionBudget",
      message: "The disruption budget b is still being processed by the server.",
    }],
    retryAfterSeconds: 10,
  });
});

apiTest("eviction: AlwaysAllow permits the eviction of an unready pod", async (api) => {
  await prepare(api, { unhealthyPodEvictionPolicy: "AlwaysAllow" });
  const response = await evict(api);
  assert.equal(response.status, 201, response.text);
  const { json: pod } = await api.ask("GET", `${PODS}/p`);
  assert.notEqual(pod.metadata.deletionTimestamp, undefined);
  const marks = pod.status.conditions.filter((one: { type: string }) =>
    one.type === "DisruptionTarget"
  );
  assert.deepEqual(marks.map((one: { reason: string }) => one.reason), ["EvictionByEvictionAPI"]);
  // The budget is not charged.
  assert.equal((await api.ask("GET", `${BUDGETS}/b`)).json.status.disruptionsAllowed, 0);
});

apiTest("eviction: spends the budget, but not in a dry run", async (api) => {
  await prepare(api, {});
  const counts = { currentHealthy: 2, desiredHealthy: 1, expectedPods: 2 };
  await report(api, `${BUDGETS}/b`, { ...counts, observedGeneration: 1, disruptionsAllowed: 1 });
  await report(api, `${PODS}/p`, { conditions: [{ type: "Ready", status: "True" }] });
  const allowed = async () => (await api.ask("GET", `${BUDGETS}/b`)).json.status.disruptionsAllowed;
  await must(evict(api, "?dryRun=All"));
  assert.equal(await allowed(), 1);
  await must(evict(api));
  assert.equal(await allowed(), 0);
});

apiTest("eviction: no budget protects a pod that has ended", async (api) => {
  await prepare(api, {});
  await report(api, `${PODS}/p`, { phase: "Succeeded" });
  await must(evict(api));
});

Deno.test("eviction: the 403 for a negative or overfull budget has the cause DisruptionBudget", () => {
  const disruptedPods = Object.fromEntries(Array.from({ length: 2001 }, (_, at) => [at, NOW]));
  for (const status of [{ disruptionsAllowed: -1 }, { disruptionsAllowed: 1, disruptedPods }]) {
    const verdict = evaluateEviction(podThatIs("True"), [budget(status)], 0);
    assert.ok(verdict.kind === "refused");
    const { code, details } = verdict.error.status;
    assert.deepEqual([code, details?.causes?.[0].reason], [403, "DisruptionBudget"]);
  }
});
