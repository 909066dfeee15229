/** Tests of the table's size. */
import assert from "node:assert/strict";
import { GPU_MILLI } from "./gpu_row.ts";
import { GpuTable } from "./gpu_table.ts";

Deno.test("the number of GPUs that a bound pod requests does not decide the table's size", () => {
  const table = new GpuTable(4);
  const [pod, demand] = [{}, { count: 100_000, milli: GPU_MILLI, models: [] }];
  table.change(pod, demand, 0, 1);
  assert.equal(table.width, 64);
  table.setNode(0, { count: 8, model: "" });
  assert.equal(table.wholeOf(0), 0);
  table.change(pod, demand, 0, -1);
  assert.deepEqual([table.wholeOf(0), table.usedMilli], [8, 0]);
});
