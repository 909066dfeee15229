/** Tests of the ASI reader. `testdata/` has invented rows in the published layout, written with pyarrow. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { readTraceFiles, WHOLE_TRACE } from "../../../../tests/support/trace_files.ts";
import { readTrace } from "./read_trace.ts";

const DATA = join(import.meta.dirname!, "testdata");
const HOUR = 3_600_000;

Deno.test("hourly partitions in Parquet become pods with their first and last hour", async () => {
  const { nodes, pods, skipped, isPreemptive } = await readTrace([DATA], WHOLE_TRACE);
  assert.deepEqual(nodes.map(({ name, allocatable, gpus }) => [name, allocatable.cpuMilli, gpus]), [
    ["s1", 192_000, { count: 8, model: "H20" }],
    ["s2", 32_000, { count: 1, model: "A10" }],
  ]);
  const rows = pods.map(({ name, spec, gang, isSpot, arrivalMillis, durationMillis }) => {
    const times = [arrivalMillis / HOUR, durationMillis! / HOUR];
    const gpu = Object.values(spec.gpu ?? {});
    return [name, spec.requests.cpuMilli, ...gpu, ...times, gang && "gang", isSpot && "spot"]
      .filter((it) => it !== undefined).join(" ");
  });
  assert.deepEqual(rows, [
    "t1 48000 4 1000 H20 239 2 gang",
    "t2 48000 4 1000 H20 239 1 gang",
    "agent 0 239 1",
    "late 2500 1 250 A10 240 1 spot",
  ]);
  assert(isPreemptive);
  assert.deepEqual(skipped.map(({ line, reason }) => [line, reason]), [[
    4,
    'gpu_request is "-1", not a number from 0 up',
  ]]);
});

Deno.test("single days of the tables can be selected", async () => {
  const days = ["server", "pod"].map((it) => join(DATA, `asi_opensource_${it}_hourly/day=10`));
  const { nodes, pods } = await readTrace(days, WHOLE_TRACE);
  assert.deepEqual([...nodes, ...pods].map(({ name }) => name), ["s1", "t1", "late"]);
});

Deno.test("a Parquet file that is cut off, or is another table, is rejected by name", async () => {
  const bytes = await Deno.readFile(
    join(DATA, "asi_opensource_server_hourly/day=9/hour=23/part-000.parquet"),
  );
  for (const length of [0, 3, 100, bytes.length - 1]) {
    await assert.rejects(
      readTraceFiles({ "asi_opensource_server_hourly.parquet": bytes.subarray(0, length) }),
      /hourly\.parquet: the file is not readable as Parquet/,
    );
  }
  await assert.rejects(
    readTraceFiles({ "asi_opensource_pod_hourly.parquet": bytes }),
    /no column pod_id/,
  );
});
