/** Tests of the pods into which each format divides a wide job, on nodes of several sizes. */
import assert from "node:assert/strict";
import fc from "fast-check";
import {
  fileOf,
  minorNodesOf,
  runSource,
  simulateFiles,
} from "../../../../tests/support/simulated_files.ts";
import { WHOLE_TRACE } from "../../../../tests/support/trace_files.ts";
import type { NodeRow } from "../../../../scheduler/mod.ts";
import type { Workload } from "../../workload.ts";
import { slotsFor } from "../changes/offered_load.ts";
import { loadWorkload, type WorkloadSource } from "../load_workload.ts";

const HEAD = "sn,cpu_milli,memory_mib,gpu,model,count";

/** Each format's source for one job of this many CPUs or GPUs. */
const FORMATS: Record<string, (nodes: string, size: number) => WorkloadSource> = {
  "a table with CPUs": (nodes, size) => tables(nodes, "cpus", size),
  "a table with GPUs": (nodes, size) => tables(nodes, "gpus", size),
  SWF: (nodes, size) =>
    trace(nodes, "a.swf", `1 0 0 9 ${size} -1 -1 ${size} 9 -1 1 1 1 -1 -1 -1 -1 -1`),
  Batsim: (nodes, size) => {
    const jobs = [{ id: 1, subtime: 0, res: size, profile: "p" }];
    const profiles = { p: { type: "delay", delay: 9 } };
    return trace(nodes, "batsim.json", JSON.stringify({ jobs, profiles }));
  },
};

function tables(nodes: string, column: string, size: number): WorkloadSource {
  const pods = fileOf("jobs.csv", [`arrival,duration,${column}`, `0,9,${size}`]);
  return { kind: "tables", nodes, pods };
}

function trace(nodes: string, name: string, text: string): WorkloadSource {
  return { kind: "trace", paths: [fileOf(name, [text])], options: WHOLE_TRACE, nodes };
}

/** @param sizes the CPUs of each node, which has as many GPUs */
function nodesFile(sizes: readonly number[]): string {
  const rows = sizes.map((size, at) => `n${at},${1000 * size},1024,${size},T4,1`);
  return fileOf("nodes.csv", [HEAD, ...rows]);
}

/** @returns the names of the nodes that have room for some pod of the job, or for every one */
function usable({ nodes, pods }: Workload, which: "some" | "every"): string[] {
  const isUsable = (node: NodeRow) => pods[which](({ spec }) => slotsFor(spec, node) > 0);
  return nodes.filter(isUsable).map(({ name }) => name);
}

const SIZES = fc.array(fc.constantFrom(1, 2, 3, 4, 6, 8, 12, 32), { minLength: 1, maxLength: 8 });

for (const [format, sourceOf] of Object.entries(FORMATS)) {
  Deno.test(`${format}: added nodes keep a job only from small nodes with a minor share`, () =>
    fc.assert(
      fc.asyncProperty(SIZES, SIZES, fc.nat(), async (first, added, seed) => {
        const size = 1 + seed % first.reduce((sum, own) => sum + own, 0);
        const { workload: before } = await loadWorkload(sourceOf(nodesFile(first), size));
        const source = sourceOf(nodesFile([...first, ...added]), size);
        const { workload: after } = await loadWorkload(source);
        const minor = minorNodesOf(after);
        for (const which of ["some", "every"] as const) {
          const kept = usable(after, which);
          const lost = usable(before, which).filter((name) => !kept.includes(name));
          assert.deepEqual(lost.filter((name) => !minor.includes(name)), []);
        }
        const policies = ["fifo", "default", "worst-fit"];
        for (const { policy, jobs } of await runSource(source, { policies })) {
          assert.equal(jobs!.makespanSeconds, 9, policy);
        }
      }),
      { numRuns: 60 },
    ));
}

Deno.test("two larger nodes don't keep wide jobs from the others", async () => {
  const nodes = [HEAD, "thin,32000,131072,0,,64", "fat,128000,1048576,0,,2"];
  const jobs = ["arrival,duration,cpus", ...Array(8).fill("0,3600,256")];
  const [{ makespan_seconds }] = await simulateFiles(nodes, jobs);
  assert.equal(makespan_seconds, 3600);
});

Deno.test("a few smaller nodes don't slow down the jobs that fill the others", async () => {
  const jobs = ["arrival,duration,gpus,cpus", ...Array(20).fill("0,1000,8,64")];
  for (const [gpus, count] of [[5, 2], [3, 3], [7, 2], [5, 10], [6, 8]]) {
    const nodes = [HEAD, "big,64000,1024,8,A100,20", `small,64000,1024,${gpus},A100,${count}`];
    const all = await simulateFiles(nodes, jobs, { policies: ["default", "worst-fit"] });
    assert.deepEqual(all.map((it) => it.makespan_seconds), [1000, 1000], nodes[2]);
  }
});

async function cpusOfPods(nodes: readonly string[], job: string): Promise<number[]> {
  const { workload } = await loadWorkload({
    kind: "tables",
    nodes: fileOf("nodes.csv", [HEAD, ...nodes]),
    pods: fileOf("jobs.csv", ["arrival,duration,cpus,memory_mib", `0,9,${job}`]),
  });
  return workload.pods.map(({ spec }) => spec.requests.cpuMilli / 1000);
}

Deno.test("one small node does not divide all jobs into small pods", async () => {
  const nodes = ["login,2000,1024,0,,1", "n,32000,1024,0,,64"];
  assert.deepEqual(await cpusOfPods(nodes, "32,0"), [32]);
  assert.deepEqual(await cpusOfPods(nodes, "96,0"), [32, 32, 32]);
  assert.deepEqual((await cpusOfPods(nodes, "2050,0")).slice(-2), [32, 2], "the job needs it");
});

Deno.test("a job is not divided for nodes that lack the memory for their part", async () => {
  const nodes = ["thin,32000,100,0,,64", "fat,48000,1000,0,,2"];
  assert.deepEqual(await cpusOfPods(nodes, "96,300"), [32, 32, 32]);
  assert.deepEqual(await cpusOfPods(nodes, "96,2000"), [48, 48]);
});
