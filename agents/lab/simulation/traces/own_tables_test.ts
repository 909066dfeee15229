/** Tests that the tables which users write themselves have no column that is ignored silently. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { loadWorkload } from "../load_workload.ts";
import type { SkippedRow } from "../workload.ts";
import { readQuotas } from "./quotas.ts";
import { readTrace } from "./read_trace.ts";

const directory = await Deno.makeTempDir();
addEventListener("unload", () => Deno.removeSync(directory, { recursive: true }));

function pathOf(name: string, text: string): string {
  Deno.writeTextFileSync(join(directory, name), text);
  return join(directory, name);
}

function traceWith(columns: string, cells: string) {
  return readTrace([
    pathOf("nodes.csv", "sn,cpu_milli,memory_mib,gpu,model,nvidia.com/mig-1g.5gb\nn,8,8,1,T4,1\n"),
    pathOf(
      "pods.csv",
      `name,cpu_milli,memory_mib,num_gpu,gpu_milli,${columns}\np,1,1,0,0,${cells}`,
    ),
  ], { machines: null, workload: null, part: 1, seed: 1 });
}

Deno.test("unknown columns of a table of pods are named, with the known ones", async () => {
  const { assumptions = [] } = await traceWith("arrival,Duration", "5,60");
  assert.equal(assumptions.length, 1);
  assert.match(assumptions[0], /^pods\.csv: read as labels: arrival, duration; .*creation_time/);
  const [nodes, pods] = ["nodes.csv", "pods.csv"].map((name) => join(directory, name));
  const { workload } = await loadWorkload({ kind: "tables", nodes, pods });
  assert.deepEqual(workload.assumptions, assumptions);
  assert.equal((await traceWith("creation_time,", "5,")).assumptions, undefined);
});

Deno.test("a table of quotas that would limit less than it says is rejected", async () => {
  const workload = await traceWith("tenant", "a");
  const skipped: SkippedRow[] = [];
  const read = (text: string) =>
    readQuotas(pathOf("quotas.csv", text), workload, (row) => void skipped.push(row));
  await assert.rejects(read("tenant,gpu,cpus\na,1,2\n"), /the column gpu is unknown/);
  for (const text of ["", "tenant,gpus\n"]) await assert.rejects(read(text), /contains no quota/);
  assert.equal((await read("tenant,gpus,comment\na,1,x\n")).get("a")?.gpuMilli, 1000);
  assert.equal((await read("tenant,gpus,cpus\na,NaN,2\n")).size, 0);
  assert.deepEqual(skipped.map(({ reason }) => reason), [
    'gpus is "NaN"; leave it empty for no limit',
  ]);
});
