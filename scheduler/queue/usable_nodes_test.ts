/** Tests of the events that a queue with `skipsUnusableNodes` ignores. */
import assert from "node:assert/strict";
import {
  EMPTY_NODE,
  EMPTY_POD,
  EMPTY_SPEC,
  type PodRow,
  Scheduler,
  TemplateTable,
} from "../mod.ts";

const CPU = { ...EMPTY_SPEC.requests, cpuMilli: 1000 };

/** True if the deletion of the pod on a node retries a pod that needs one of pool a. */
function isRetried(skipsUnusableNodes: boolean, freed: string): boolean {
  const scheduler = new Scheduler({ queue: { skipsUnusableNodes } });
  const templates = new TemplateTable();
  const podOf = (uid: string, nodeSelector = {}): PodRow => {
    const template = templates.intern({ ...EMPTY_SPEC, requests: CPU, nodeSelector });
    return { ...EMPTY_POD, uid, name: uid, template };
  };
  for (const [name, pool] of Object.entries({ usable: "a", cordoned: "a", other: "b" })) {
    const node = { name, labels: { pool }, allocatable: CPU, unschedulable: name === "cordoned" };
    scheduler.setNode({ ...EMPTY_NODE, ...node, allowedPods: 110 }, 0);
    scheduler.setAssigned(podOf(name), name, 0);
  }
  scheduler.setPending(podOf("waiting", { pool: "a" }), "default-scheduler", 0);
  scheduler.plan(0, Infinity);
  scheduler.removePod(freed, 0);
  return scheduler.queue.find("waiting")!.place !== "unschedulable";
}

Deno.test("a deleted pod retries others only if they can use its node, if the queue is set so", () => {
  const nodes = ["usable", "cordoned", "other"];
  assert.deepEqual(nodes.map((it) => isRetried(true, it)), [true, false, false]);
  assert.deepEqual(nodes.map((it) => isRetried(false, it)), [true, true, true]);
});
