/** Tests of the commands for traces: summary, file format, and synthetic traces. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { EMPTY_NODE, EMPTY_SPEC } from "../../../../scheduler/mod.ts";
import { fileOf } from "../../../../tests/support/simulated_files.ts";
import { WHOLE_TRACE } from "../../../../tests/support/trace_files.ts";
import { EventEncoder, readEvents } from "../../sources/recording_format.ts";
import { checkDependencies, linkedGroups } from "../../workloads/dependencies.ts";
import { loadWorkload } from "../../workloads/load_workload.ts";
import { toEvents } from "../../workloads/recording/from_workload.ts";
import { toWorkload } from "../../workloads/recording/to_workload.ts";
import type { Workload } from "../../workload.ts";
import { sampleCommand, synthesiseCommand } from "./command.ts";
import { describeTrace } from "./describe.ts";
import { formatDescription } from "./format_description.ts";
import { synthesise } from "./synthesise.ts";

const node = (name: string, cpuMilli: number) => ({
  ...EMPTY_NODE,
  name,
  allocatable: { ...EMPTY_NODE.allocatable, cpuMilli, memoryBytes: 2 ** 33 },
});
const spec = (cpuMilli: number) => ({
  ...EMPTY_SPEC,
  requests: { ...EMPTY_SPEC.requests, cpuMilli },
});
const SPECS = [spec(500), spec(2000)];
const TRACE: Workload = {
  nodes: [node("a", 4000), node("b", 4000), node("c", 8000)],
  nodeChanges: [{ atMillis: 5000, name: "c", node: null }],
  pods: Array.from({ length: 100 }, (_, at) => ({
    name: `p${at}`,
    spec: SPECS[Number(at % 4 === 0)],
    arrivalMillis: at * 1000,
    durationMillis: at % 10 === 0 ? null : 60_000,
  })),
};

Deno.test("a trace is summarised by its nodes, pods and times", () => {
  const described = describeTrace(TRACE);
  assert.deepEqual(described.shapes.map(({ count, cpuMilli }) => [count, cpuMilli]), [
    [2, 4000],
    [1, 8000],
  ]);
  assert.deepEqual(
    [described.pods, described.kindsOfPods, described.podsThatStay, described.spanSeconds],
    [100, 2, 10, 99],
  );
  assert.deepEqual([described.cpuMilli.mean, described.cpuMilli.p90], [875, 2000]);
  const text = formatDescription(described);
  assert.match(text, /^3 nodes, which change 1 times\n {2}2 × 4 CPUs, 8 GiB\n/);
  assert.match(text, /CPUs +0.875 +0.5 +2 +2 +2\n/);
});

Deno.test("a trace is read from its file unchanged", () => {
  const encoder = new EventEncoder();
  const bytes = [...toEvents(TRACE)].flatMap((event) => [...encoder.encode(event)]);
  const { events, isCut } = readEvents(Uint8Array.from(bytes));
  assert.equal(isCut, false);
  assert.deepEqual(toWorkload(events), TRACE);
});

Deno.test("a synthetic trace can have any size, with the original's proportions", () => {
  const size = { jobs: 20_000, nodes: 50, seed: 7 };
  const made = synthesise(TRACE, size);
  const described = describeTrace(made);
  assert.deepEqual([described.pods, described.nodes], [20_000, 50]);
  assert(Math.abs(described.cpuMilli.mean - 875) < 20, String(described.cpuMilli.mean));
  assert.equal(described.secondsBetweenPods.mean, 1);
  assert.deepEqual(synthesise(TRACE, size), made);
  assert.notDeepEqual(synthesise(TRACE, { ...size, seed: 8 }), made);
  assert.deepEqual(synthesise(TRACE, { ...size, nodes: null }).nodes, TRACE.nodes);
});

Deno.test("a synthetic trace has whole jobs, with their estimates, tenants and dependencies", () => {
  const pod = { spec: SPECS[0], durationMillis: 5000, estimateMillis: 9000, tenant: "t" };
  const pods = [
    { ...pod, name: "a", gang: "g", arrivalMillis: 0 },
    { ...pod, name: "b", gang: "g", arrivalMillis: 0 },
    { ...pod, name: "c", after: ["g"], arrivalMillis: 700 },
    { ...pod, name: "single", arrivalMillis: 1000 },
  ];
  const trace = { nodes: TRACE.nodes, pods, isPreemptive: true };
  const made = synthesise(trace, { jobs: 200, nodes: null, seed: 1 });
  const jobs = linkedGroups(checkDependencies(made).pods);
  assert.equal(made.isPreemptive, true);
  assert.deepEqual(jobs.map(([first]) => first.arrivalMillis / 1000), [...Array(200).keys()]);
  assert.deepEqual(new Set(jobs.map(({ length }) => length)), new Set([1, 3]));
  for (const [first, second, third] of jobs.filter(({ length }) => length > 1)) {
    assert.deepEqual([second.gang, third.after], [first.gang, [first.gang]]);
    assert.equal(third.arrivalMillis - first.arrivalMillis, 700);
  }
  assert(made.pods.every((it) => it.estimateMillis === 9000 && it.tenant === "t"));
});

/** 20 nodes, and 100 jobs that need two of them. */
function tables() {
  const nodes = fileOf("nodes.csv", ["sn,cpu_milli,memory_mib,count", "n,4000,1024,20"]);
  const pods = fileOf("jobs.csv", ["arrival,duration,cpus", ...Array(100).fill("0,9,8")]);
  return { kind: "tables", nodes, pods } as const;
}

Deno.test("tables and the files of earlier commands can be sampled, by whole jobs", async () => {
  const source = tables();
  const half = `${source.pods}.half.cbor`;
  const quarter = `${source.pods}.quarter.cbor`;
  await sampleCommand(source, 0.5, half);
  const options = { ...WHOLE_TRACE, part: 0.5 };
  await sampleCommand({ kind: "trace", paths: [half], options }, 0.5, quarter);
  const { workload: { nodes, pods } } = await loadWorkload({ kind: "recording", file: quarter });
  assert.deepEqual([nodes.length, pods.length, linkedGroups(pods).length], [5, 50, 25]);
});

Deno.test("no synthetic trace is written if its nodes are too few for a job", async () => {
  const source = tables();
  const path = `${source.pods}.small.cbor`;
  await assert.rejects(
    synthesiseCommand(source, { jobs: 5, nodes: 1, seed: 1 }, path),
    /can never start.*larger --node-count/,
  );
  assert(!existsSync(path));
});
