/** Tests that a shared column scores a row again when it becomes feasible. */
import assert from "node:assert/strict";
import { EMPTY_NODE, EMPTY_POD, EMPTY_SPEC, Scheduler } from "../mod.ts";

Deno.test("equal pods get the best node, also one that was full when their column was built", () => {
  const scores = [{ name: "BestFit", weight: 1 }];
  const scheduler = new Scheduler({ profiles: [{ scores, ties: "first" }] });
  for (const [name, cpuMilli] of [["large", 64_000], ["small", 1000]] as const) {
    const allocatable = { ...EMPTY_NODE.allocatable, cpuMilli };
    scheduler.setNode({ ...EMPTY_NODE, name, allocatable, allowedPods: 110 }, 0);
  }
  const requests = { ...EMPTY_SPEC.requests, cpuMilli: 1000 };
  const template = scheduler.templates.intern({ ...EMPTY_SPEC, requests });
  const place = (uid: string) => {
    scheduler.setPending({ ...EMPTY_POD, uid, name: uid, template }, "default-scheduler", 0);
    const [action] = scheduler.plan(0, 1);
    return action.kind === "bind" && action.nodeName;
  };
  assert.deepEqual(["a", "b", "c"].map(place), ["small", "large", "large"]);
  scheduler.removePod("a", 0);
  assert.equal(place("d"), "small");
});
