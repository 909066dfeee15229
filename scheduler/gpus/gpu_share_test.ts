/**
 * Pods that share GPUs: feasible nodes, the chosen GPU, and that none is allocated beyond its
 * capacity.
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import {
  EMPTY_NODE,
  EMPTY_POD,
  EMPTY_SPEC,
  GPU_MILLI,
  type GpuDemand,
  type ProfileConfig,
  Scheduler,
} from "../mod.ts";

const PROFILE: ProfileConfig = {
  filters: ["NodeResourcesFit", "GpuShare"],
  scores: [{ name: "GpuPacking", weight: 1 }],
  ties: "first",
  preemption: false,
  deallocation: false,
};

function clusterOf(nodes: readonly { count: number; model: string }[], profile = PROFILE) {
  const scheduler = new Scheduler({ profiles: [profile] });
  const allocatable = { ...EMPTY_NODE.allocatable, cpuMilli: 1e6, memoryBytes: 1e12 };
  nodes.forEach((gpus, at) => {
    scheduler.setNode({ ...EMPTY_NODE, name: `n${at}`, allocatable, allowedPods: 99, gpus }, 0);
  });
  return scheduler;
}

function place(scheduler: Scheduler, uid: string, gpu: GpuDemand) {
  const template = scheduler.templates.intern({ ...EMPTY_SPEC, gpu });
  scheduler.setPending({ ...EMPTY_POD, uid, name: uid, template }, "default-scheduler", 0);
  const [action] = scheduler.plan(0, 1);
  if (action.kind === "reject") return action.message;
  return `${action.nodeName} gpu ${action.gpus!.join(" ")}`;
}

const half = { count: 1, milli: 500, models: [] };
const whole = { count: 1, milli: GPU_MILLI, models: [] };

Deno.test("shares go to GPUs in use, whole ones to free GPUs of the right model", () => {
  const scheduler = clusterOf([{ count: 2, model: "T4" }, { count: 1, model: "P100" }]);
  assert.equal(place(scheduler, "a", { ...half, models: ["T4"] }), "n0 gpu 0");
  assert.equal(place(scheduler, "b", half), "n0 gpu 0");
  assert.equal(place(scheduler, "c", { ...whole, models: ["T4", "V100"] }), "n0 gpu 1");
  assert.equal(place(scheduler, "d", { ...half, milli: 600 }), "n1 gpu 0");
  assert.equal(
    place(scheduler, "e", { ...half, models: ["T4"] }),
    "0/2 nodes are available: 1 Insufficient GPU share, " +
      "1 node(s) didn't have a GPU of the requested model.",
  );
  scheduler.removePod("b", 0);
  const [action] = scheduler.plan(10_000, 1);
  assert(action.kind === "bind" && action.gpus?.[0] === 0);
});

Deno.test("a partitioned GPU provides only slices, at valid instance offsets", () => {
  const small = {
    count: 1,
    milli: 125,
    models: [],
    slices: { size: 1, starts: [6, 5, 4, 3, 2, 1, 0] },
  };
  const large = { count: 1, milli: 500, models: [], slices: { size: 4, starts: [4, 0] } };
  const scheduler = clusterOf([{ count: 1, model: "A100" }, { count: 1, model: "A100" }]);
  assert.equal(place(scheduler, "plain", { ...half, milli: 100 }), "n0 gpu 0");
  const names = ["a", "b", "c", "d"];
  const placed = [small, large, small, small].map((gpu, at) => place(scheduler, names[at], gpu));
  assert.deepEqual(placed, names.map(() => "n1 gpu 0"));
  assert.match(place(scheduler, "e", large), /2 Insufficient GPU share/);
  assert.match(place(scheduler, "f", { ...half, milli: 125 }), /n0/);
  scheduler.removePod("b", 0);
  scheduler.removePod("e", 0);
  assert.match(place(scheduler, "g", large), /n1/);
  assert.match(place(scheduler, "h", small), /2 Insufficient/);
});

Deno.test("free GPU shares are correct after pods are added, removed or preempted", () => {
  const step = fc.record({
    pod: fc.nat(12),
    gpu: fc.record({
      count: fc.constantFrom(1, 1, 2, 4),
      milli: fc.constantFrom(200, 500, 1000, 1000),
      models: fc.constant([]),
    }),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const scheduler = clusterOf([{ count: 4, model: "T4" }, { count: 2, model: "T4" }]);
      const { table } = scheduler;
      for (const { pod, gpu } of steps) {
        const uid = `p${pod}`;
        if (table.pod(uid) !== undefined || scheduler.queue.find(uid) !== undefined) {
          scheduler.removePod(uid, 0);
        } else place(scheduler, uid, gpu);
        table.trial(() => {
          for (const row of [0, 1]) {
            const pods = [...table.podsAt(row)];
            for (const it of pods) table.lift(it, row);
            for (const it of pods.reverse()) table.putBack(it, row);
          }
        });
        const held = [0, 1].map((row) => {
          const free = [GPU_MILLI, GPU_MILLI, GPU_MILLI, GPU_MILLI].fill(0, row === 0 ? 4 : 2);
          for (const it of table.podsAt(row)) {
            for (const place of it.gpus!) free[place] -= it.template.spec.gpu!.milli;
          }
          return free;
        });
        assert.deepEqual([...table.gpus.free.subarray(0, 8)], held.flat());
        assert(held.flat().every((milli) => milli >= 0));
      }
    }),
    { numRuns: 100 },
  );
});

Deno.test("a waiting pod is tried again when its own demand changes, or that of a running pod", () => {
  const scheduler = clusterOf([{ count: 1, model: "T4" }]);
  const demand = (count: number, milli: number) => ({ count, milli, models: [] });
  assert.match(place(scheduler, "a", demand(2, GPU_MILLI)), /Insufficient GPU share/);
  assert.equal(place(scheduler, "a", demand(1, GPU_MILLI)), "n0 gpu 0");
  assert.match(place(scheduler, "b", demand(1, 500)), /Insufficient GPU share/);
  const template = scheduler.templates.intern({ ...EMPTY_SPEC, gpu: demand(1, 500) });
  scheduler.setAssigned({ ...scheduler.table.pod("a")!.pod, template }, "n0", 0);
  assert.deepEqual(scheduler.plan(0, 1).map(({ kind }) => kind), ["bind"]);
});
