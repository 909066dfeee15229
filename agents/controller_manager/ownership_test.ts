/** Tests of owned objects: which owners a change concerns, and adoption. */
import assert from "node:assert/strict";
import { memoryView } from "../../tests/fakes/memory_view.ts";
import { jobs, pods } from "../api/resources.ts";
import { fromLabelSelector } from "../api/selector.ts";
import { jobController } from "./batch/plan_job.ts";
import { claim, controllerReference, owns } from "./ownership.ts";

const job = (name: string, app: string) => ({
  metadata: { namespace: "n", name },
  spec: { selector: { matchLabels: { app } } },
});

Deno.test("a change concerns the owner, and a change of an orphan all that might adopt it", () => {
  const controlledBy = (kind: string) => ({
    labels: { app: "a" },
    ownerReferences: [{ apiVersion: "v1", kind, name: "own", uid: "u", controller: true }],
  });
  const cases: readonly [string, object, readonly string[]][] = [
    ["owned", controlledBy("Job"), ["n/own"]],
    ["owned by another kind", controlledBy("ReplicaSet"), []],
    ["orphan", { labels: { app: "a" } }, ["n/one", "n/two"]],
    ["terminating orphan", { labels: { app: "a" }, deletionTimestamp: "2026-01-01T00:00:00Z" }, []],
    ["orphan without labels", {}, []],
  ];
  const view = memoryView(jobController(), [
    [jobs, [job("one", "a"), job("two", "a"), job("other", "b")]],
  ]);
  for (const [name, metadata, expected] of cases) {
    const pod = { metadata: { namespace: "n", name: "p", ...metadata } };
    assert.deepEqual(owns(jobs, pods).keysOf!(pod, view), expected, name);
  }
});

Deno.test("adoption replaces a plain reference to the same owner, and keeps other owners", () => {
  const owner = { metadata: { namespace: "n", name: "j", uid: "job" } };
  const controller = controllerReference(jobs, owner);
  const other = { apiVersion: "v1", kind: "ConfigMap", name: "j", uid: "other" };
  const ownerReferences = [other, { ...controller, controller: false }];
  const version = { uid: "pod", resourceVersion: "1" };
  const metadata = { namespace: "n", name: "p", labels: { app: "a" }, ownerReferences, ...version };
  const view = memoryView(jobController(), [[pods, [{ metadata }]]]);
  const selector = fromLabelSelector({ matchLabels: metadata.labels })!;
  const { writes } = claim({ owner, ownerResource: jobs, selector, resource: pods, view });
  assert.deepEqual(writes.map((write) => write.kind === "patch" && write.body), [{
    metadata: { ...version, ownerReferences: [other, controller] },
  }]);
});
