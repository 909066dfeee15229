/** Tests of the stages of a pod. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { advance, type PodEvent, type PodLife, terminationOf } from "./pod_life.ts";

const STAGES = ["new", "admitted", "terminating", "removed", "gone"];
const evicted = (reason: string): PodEvent => ({
  kind: "endedEarly",
  earlyEnd: { reason, message: "" },
});

const EVENTS = fc.array(fc.constantFrom<PodEvent>(
  { kind: "admitted" },
  evicted("Evicted"),
  evicted("Preempting"),
  { kind: "stopping", atMillis: 1 },
  { kind: "graceRestarted" },
  { kind: "reclaimed" },
  { kind: "removed" },
  { kind: "gone" },
));

Deno.test("a pod never returns to an earlier stage, and keeps its first eviction", () => {
  fc.assert(fc.property(EVENTS, (events) => {
    const pod = { life: { stage: "new" } as PodLife };
    for (const event of events) {
      const before = pod.life.stage;
      advance(pod, event);
      assert.ok(STAGES.indexOf(pod.life.stage) >= STAGES.indexOf(before));
    }
    const first = events.find((event) => event.kind === "endedEarly");
    assert.equal(terminationOf(pod.life).earlyEnd, first?.earlyEnd ?? null);
  }));
});

Deno.test("the grace period begins with the first stop, and again after a restart of it", () => {
  const pod = { life: { stage: "admitted" } as PodLife };
  const since = (event: PodEvent) => {
    advance(pod, event);
    return terminationOf(pod.life).graceSinceMillis;
  };
  assert.equal(since({ kind: "stopping", atMillis: 1 }), 1);
  assert.equal(since({ kind: "stopping", atMillis: 2 }), 1);
  assert.equal(since({ kind: "graceRestarted" }), null);
  assert.equal(since({ kind: "stopping", atMillis: 3 }), 3);
});
