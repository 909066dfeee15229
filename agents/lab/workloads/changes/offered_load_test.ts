/** Tests of the load of a workload, of changes of it, and of estimates. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { parseFactors, withEstimates } from "./estimates.ts";
import { emptyClusterWarning, loadsOf, withLoad } from "./offered_load.ts";
import { changeWorkload } from "./workload_changes.ts";
import { POLICIES } from "../../simulation/policies/policies.ts";
import { run, type RunResult } from "../../simulation/run.ts";
import { gpuDemandOf, nodeOf, WorkloadBuilder } from "../traces/workload_builder.ts";
import type { Workload } from "../../workload.ts";

type Pod = readonly [gpus: number, arrival: number, duration: number | null, gang?: string];

/** Times are seconds. @param nodes GPUs of each */
function workloadOf(nodes: readonly number[], pods: readonly Pod[]): Workload {
  const builder = new WorkloadBuilder();
  nodes.forEach((count, at) =>
    builder.addNode(
      nodeOf(`n${at}`, { cpuMilli: 64_000, memoryBytes: 1e12 }, { gpus: { count, model: "" } }),
    )
  );
  pods.forEach(([gpus, arrival, duration, gang], at) =>
    builder.addPod({
      name: `p${at}`,
      cpuMilli: 1000,
      memoryBytes: 0,
      gpu: gpuDemandOf(gpus, ""),
      gang,
      arrivalMillis: arrival * 1000,
      durationMillis: duration === null ? null : duration * 1000,
    })
  );
  return builder.finish();
}

function firstFit(workload: Workload): RunResult {
  const policy = POLICIES.find(({ name }) => name === "first-fit")!;
  return run({ workload, policy, seed: 1, typicalPods: [] });
}

const arrivalsOf = ({ pods }: Workload) => pods.map(({ arrivalMillis }) => arrivalMillis / 1000);

// 400 GPU seconds on 4 GPUs in 1,000 s.
const LIGHT = workloadOf([4], [[2, 100, 50], [1, 600, 100], [4, 1100, 50]]);

Deno.test("the load is the requested work per capacity, and arrivals are moved to change it", () => {
  assert.deepEqual(loadsOf(LIGHT)[0], { resource: "GPUs", ending: 0.1, endless: 0 });
  assert.deepEqual(arrivalsOf(withLoad(LIGHT, 0.5)), [100, 200, 300]);
  assert.deepEqual(arrivalsOf(withLoad(LIGHT, 0.05)), [100, 1100, 2100]);
  assert.deepEqual(arrivalsOf(withLoad(LIGHT, 0.5, 2)), [100, 300, 500], "each pod runs twice");
  assert.deepEqual(withLoad(LIGHT, 0.5).assumptions, [
    "the load is 0.5 instead of 0.1 (GPUs): times between arrivals are multiplied by 0.2",
  ]);
});

Deno.test("if pods are as long as the trace, nodes are left out, but not those that jobs need", () => {
  const nodes = [...Array(60).fill(2), 8, 8, 8];
  const pods: Pod[] = [[1, 0, 1000], [8, 500, 10, "g"], [8, 500, 10, "g"], [2, 1000, 10]];
  const loaded = withLoad(workloadOf(nodes, pods), 0.9);
  assert.deepEqual(loaded.nodes.map(({ gpus }) => gpus!.count), [8, 8]);
  assert.match(loaded.assumptions![0], /and 2 of 63 nodes are used/);
  assert.equal(firstFit(loaded).unschedulable, 0);
});

Deno.test("any workload with times gets the requested load", () => {
  const pod = fc.tuple(
    fc.integer({ min: 1, max: 8 }),
    fc.nat(1e5),
    fc.integer({ min: 1e3, max: 1e5 }),
  );
  const load = fc.integer({ min: 1, max: 20 }).map((tenths) => tenths / 10);
  fc.assert(
    fc.property(fc.array(pod), fc.integer({ min: 1, max: 30 }), load, (pods, nodes, load) => {
      const workload = workloadOf(Array(nodes).fill(8), [[1, 0, 1e4], ...pods, [1, 1e5, 1e4]]);
      const [{ ending }] = loadsOf(withLoad(workload, load));
      assert(Math.abs(ending / load - 1) < 1e-3, `${ending} instead of ${load}`);
    }),
  );
});

Deno.test("a load is rejected without times, or below that of endless pods", () => {
  assert.throws(() => withLoad(workloadOf([4], [[1, 0, 5], [1, 0, 5]]), 0.9), /different times/);
  assert.throws(() => withLoad(workloadOf([4], [[1, 0, null], [1, 9, null]]), 0.9), /and end/);
  const endless = workloadOf([4], [[2, 0, null], [1, 1000, 100]]);
  assert.throws(() => withLoad(endless, 0.4), /never end already have a load of 0.5 \(GPUs\)/);
  // 100 GPU seconds have to be a quarter of the capacity.
  assert.deepEqual(arrivalsOf(withLoad(endless, 0.75)), [0, 100]);
});

Deno.test("a cluster with a low load and no queue gets a warning", () => {
  const warningOf = (it: Workload) => emptyClusterWarning(it, 1, [firstFit(it)], "--load 0.9");
  assert.match(warningOf(LIGHT), /almost empty: the load is 0.1 \(GPUs\).*--load 0.9/);
  assert.equal(warningOf(withLoad(LIGHT, 0.6)), "");
  assert.equal(warningOf(workloadOf([4], [[4, 0, 10], [4, 1, 10], [1, 1e4, 1]])), "", "a queue");
});

Deno.test("estimates are within their factors, equal in a gang, and depend on the seed", () => {
  const pods: Pod[] = [
    [1, 0, 100, "g"],
    [1, 0, 100, "g"],
    [1, 0, null],
    ...Array(50).fill([1, 0, 100]),
  ];
  const estimatesOf = (low: number, high: number, seed: number) =>
    withEstimates(workloadOf([1], pods), { low, high }, seed).pods.map((it) => it.estimateMillis!);
  const [first, second, endless, ...others] = estimatesOf(0.5, 4, 1);
  assert.deepEqual([first, endless], [second, Infinity]);
  assert(Math.min(...others) >= 50_000 && Math.min(...others) < 100_000);
  assert(Math.max(...others) <= 400_000 && Math.max(...others) > 300_000);
  assert.notDeepEqual(estimatesOf(1, 4, 1), estimatesOf(1, 4, 2));
  assert.equal(estimatesOf(2, 2, 1)[0], 200_000);
  assert.deepEqual(parseFactors("0.5..4"), { value: { low: 0.5, high: 4 } });
  for (const text of ["0", "4..1", "1...4", "x", ""]) assert("problem" in parseFactors(text), text);
});

Deno.test("a load gets a note if most pods arrive in a burst", () => {
  const burst = Array.from({ length: 40 }, (_, at) => [1, at && 1000 + at, 5] as const);
  const [, note] = withLoad(workloadOf([4], burst.map((it) => [...it])), 0.5).assumptions!;
  assert.match(note, /^arrivals are uneven: the middle 90 % of the pods arrive within 3.4 % of/);
});

Deno.test("a scale above 1 gets a note about its equal copies", () => {
  assert.match(changeWorkload(LIGHT, { scale: 4 }).assumptions![0], /its arrival .* set a load/);
  assert.equal(changeWorkload(LIGHT, { scale: 0.5 }).assumptions, undefined);
});
