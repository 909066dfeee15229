/** Tests that the checks of a run find lost and overlooked pods. */
import assert from "node:assert/strict";
import { EMPTY_NODE, EMPTY_POD, EMPTY_SPEC, Scheduler } from "../../../../scheduler/mod.ts";
import { PodTimes } from "./pod_times.ts";
import { findOverlooked } from "./run_checks.ts";

Deno.test("a pod that is lost, started twice or miscounted fails the run", () => {
  const pod = { name: "p", spec: EMPTY_SPEC, arrivalMillis: 0, durationMillis: 5000 };
  const problemAfter = (events: string, pending: number, running: number) => {
    const times = new PodTimes({ nodes: [], pods: [pod] });
    for (const event of events.match(/\w+/g) ?? []) {
      if (event === "start") times.start(0, 1000, "n");
      else times[event as "arrive" | "stop" | "end"](0, 1000);
    }
    return times.problem(pending, running);
  };
  assert.equal(problemAfter("arrive start stop start end", 0, 0), "");
  assert.equal(problemAfter("arrive start stop", 1, 0), "");
  assert.match(problemAfter("", 0, 0), /pod p never arrived$/);
  assert.match(problemAfter("arrive start", 0, 1), /pod p started, but never ended$/);
  assert.match(
    problemAfter("arrive start start end", 0, 0),
    /started at 1 s, although it was running/,
  );
  assert.match(problemAfter("arrive end", 0, 0), /ended at 1 s, although it was pending/);
  assert.match(problemAfter("arrive start stop", 0, 0), /1 pods should be pending .* 0 and 0$/);
  assert.match(problemAfter("arrive start end", 0, 1), /0 running, but there are 0 and 1$/);
});

Deno.test("a pending pod that fits is found behind others that don't", () => {
  const scheduler = new Scheduler();
  const allocatable = { ...EMPTY_NODE.allocatable, cpuMilli: 2000 };
  scheduler.setNode({ ...EMPTY_NODE, name: "n", allocatable, allowedPods: 10 }, 0);
  const podOf = (cpuMilli: number) => ({
    ...EMPTY_POD,
    uid: String(cpuMilli),
    name: `p${cpuMilli}`,
    template: scheduler.templates.intern({
      ...EMPTY_SPEC,
      requests: { ...EMPTY_SPEC.requests, cpuMilli },
    }),
  });
  const find = (...cpus: number[]) =>
    findOverlooked(scheduler, scheduler.profiles.get("default-scheduler")!, cpus.map(podOf));
  assert.equal(find(3000, 3000, 4000), "");
  assert.equal(find(3000, 3000, 2000), "pod p2000 is pending, although it fits on node n");
});
