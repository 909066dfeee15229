/** Compares the fast computation of fragmentation with its definition, pod by pod. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { Fragmentation, type TypicalPod, typicalPodsOf } from "./fragmentation.ts";
import { takesModel } from "./gpu_row.ts";

/** The definition: a pod that fits can use the GPUs with room for it; to any other all is waste. */
function measureSlowly(typical: readonly TypicalPod[], free: number[], model: string, cpu: number) {
  const sum = (list: number[]) => list.reduce((total, milli) => total + milli, 0);
  return sum(typical.map(({ cpuMilli, gpu, share }) => {
    if (gpu === null || !takesModel(gpu, model) || cpuMilli > cpu) return share * sum(free);
    const usable = free.filter((milli) => milli >= gpu.milli);
    return share * (sum(free) - (usable.length >= gpu.count ? sum(usable) : 0));
  }));
}

const gpu = fc.record({
  count: fc.constantFrom(1, 2, 4),
  milli: fc.constantFrom(100, 250, 500, 1000),
  models: fc.constantFrom([], ["T4"], ["T4", "P100"]),
});
const pod = fc.record({
  cpuMilli: fc.constantFrom(500, 1000, 8000),
  gpu: fc.option(gpu, { nil: null }),
});

Deno.test("fragmentation is the mean capacity that typical pods can't use", () => {
  fc.assert(
    fc.property(
      fc.array(pod, { minLength: 1, maxLength: 20 }),
      fc.array(fc.constantFrom(0, 100, 300, 500, 1000), { minLength: 1, maxLength: 8 }),
      fc.constantFrom("T4", "P100", ""),
      fc.constantFrom(0, 700, 9000),
      (pods, free, model, cpu) => {
        const typical = typicalPodsOf(pods, 1);
        const fast = new Fragmentation(typical)
          .measure(Int32Array.from(free), 0, free.length, model, cpu);
        assert(Math.abs(fast - measureSlowly(typical, free, model, cpu)) < 1e-6);
      },
    ),
    { numRuns: 500 },
  );
});

Deno.test("a pod takes only its own GPUs, also on a node with more than 32", () => {
  const whole = { cpuMilli: 0, gpu: { count: 1, milli: 1000, models: [] }, share: 1 };
  const free = new Int32Array(64).fill(1000);
  const taken = { cpuMilli: 0, milli: 300, gpus: [40] };
  assert.equal(new Fragmentation([whole]).measure(free, 0, 64, "", 0, taken), 700);
});

Deno.test("typical pods are the most common ones, and their shares sum to one", () => {
  const common = { cpuMilli: 100, gpu: null };
  const half = { cpuMilli: 200, gpu: { count: 1, milli: 500, models: [] } };
  const rare = { cpuMilli: 300, gpu: null };
  const pods = [rare, ...Array(12).fill(common), ...Array(7).fill(half)];
  assert.deepEqual(typicalPodsOf(pods, 0.95), [
    { ...common, share: 12 / 19 },
    { ...half, share: 7 / 19 },
  ]);
});
