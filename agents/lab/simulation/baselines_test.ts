/** Tests of each built-in queue policy against a schedule that is calculated by hand. */
import assert from "node:assert/strict";
import { BASELINES } from "../../../scheduler/mod.ts";
import { baseline, nodeOf, record, type TestJob } from "../../../tests/support/queue_runs.ts";

const POOL = [nodeOf("pool", 10)];

/** b and c wait for a. d fits beside a and b, but not beside c; e is short. */
const JOBS: readonly TestJob[] = [
  { name: "a", at: 0, seconds: 100, cpus: 6 },
  { name: "b", at: 1, seconds: 50, cpus: 8 },
  { name: "c", at: 2, seconds: 40, cpus: 9 },
  { name: "d", at: 3, seconds: 200, cpus: 2 },
  { name: "e", at: 4, seconds: 20, cpus: 2 },
];

const startsOf = (name: string, jobs = JOBS) => record(baseline(name), POOL, jobs).starts;

Deno.test("fifo: no job passes an earlier one", () => {
  assert.deepEqual(startsOf("fifo"), { a: 0, b: 100, c: 150, d: 190, e: 190 });
});

Deno.test("fifo: a job that is larger than the cluster blocks no other", () => {
  const jobs = [{ name: "huge", at: 0, seconds: 1, cpus: 11 }, { name: "a", at: 1, seconds: 1 }];
  const { starts, result } = record(baseline("fifo"), POOL, jobs);
  assert.deepEqual([starts, result.unschedulable], [{ a: 1 }, 1]);
});

Deno.test("sjf: the shortest estimate that fits starts first", () => {
  assert.deepEqual(startsOf("sjf"), { a: 0, d: 3, e: 4, b: 100, c: 203 });
  assert.deepEqual(startsOf("sjf", JOBS.slice(0, 3)), { a: 0, c: 100, b: 140 });
  const misjudged = [JOBS[0], { ...JOBS[1], estimate: 30 }, JOBS[2]];
  assert.deepEqual(startsOf("sjf", misjudged), { a: 0, b: 100, c: 150 });
});

Deno.test("easy-backfill: a job can delay any other except the first", () => {
  assert.deepEqual(startsOf("easy-backfill"), { a: 0, d: 3, e: 4, b: 100, c: 203 });
  const wide = JOBS.with(3, { ...JOBS[3], cpus: 3 });
  assert.deepEqual(startsOf("easy-backfill", wide), { a: 0, e: 4, b: 100, c: 150, d: 190 });
});

Deno.test("easy-backfill: without estimates, only spare resources are backfilled", () => {
  const unknown = JOBS.map((job) => ({ ...job, estimate: Infinity }));
  assert.deepEqual(startsOf("easy-backfill", unknown), { a: 0, d: 3, b: 100, c: 203, e: 243 });
});

Deno.test("conservative-backfill: a job delays no earlier one", () => {
  assert.deepEqual(startsOf("conservative-backfill"), { a: 0, e: 4, b: 100, c: 150, d: 190 });
  const early = JOBS.with(0, { ...JOBS[0], seconds: 30, estimate: 100 });
  assert.deepEqual(startsOf("conservative-backfill", early), { a: 0, e: 4, b: 30, c: 80, d: 120 });
  const late = JOBS.with(0, { ...JOBS[0], seconds: 130, estimate: 100 });
  assert.deepEqual(startsOf("conservative-backfill", late), { a: 0, e: 4, b: 130, c: 180, d: 220 });
});

Deno.test("srtf: a job evicts only one with more time left, which resumes later", () => {
  const { history, result } = record(baseline("srtf"), POOL, [
    { name: "long", at: 0, seconds: 100, cpus: 10 },
    { name: "short", at: 10, seconds: 20, cpus: 10 },
    { name: "middle", at: 80, seconds: 50, cpus: 10 },
  ]);
  assert.deepEqual(history, {
    long: ["0 pool", "10 -", "30 pool", "120 end"],
    short: ["10 pool", "30 end"],
    middle: ["120 pool", "170 end"],
  });
  assert.equal(result.preemptions, 1);
});

Deno.test("drf: the example of the paper gives three tasks to A and two to B", () => {
  const tasks = (tenant: string, cpus: number, memory: number) =>
    [1, 2, 3, 4, 5].map((n) => ({ name: tenant + n, at: 0, seconds: 10, tenant, cpus, memory }));
  const jobs = [...tasks("A", 1, 4), ...tasks("B", 3, 1)];
  const { starts } = record(baseline("drf"), [nodeOf("pool", 9, 0, 18)], jobs);
  assert.deepEqual(
    Object.keys(starts).filter((name) => starts[name] === 0),
    ["A1", "B1", "A2", "B2", "A3"],
  );
});

Deno.test("tiresias: a job yields after 3,200 GPU seconds, and each level goes by arrival", () => {
  const job = { gpus: 8, seconds: 1000, estimate: Infinity };
  const { history } = record(
    baseline("tiresias"),
    [nodeOf("n", 8, 8)],
    [
      { ...job, name: "a", at: 0 },
      { ...job, name: "b", at: 100 },
      { ...job, name: "c", at: 900, seconds: 50 },
    ],
  );
  assert.deepEqual(history, {
    a: ["0 n", "400 -", "800 n", "900 -", "950 n", "1450 end"],
    b: ["400 n", "800 -", "1450 n", "2050 end"],
    c: ["900 n", "950 end"],
  });
});

Deno.test("defrag: a migration frees a whole node, and costs its delay", () => {
  const nodes = [nodeOf("n1", 8, 4), nodeOf("n2", 8, 4)];
  const jobs = [
    { name: "a", at: 0, seconds: 100, gpus: 2 },
    { name: "gap", at: 0, seconds: 5, gpus: 2 },
    { name: "b", at: 1, seconds: 100, gpus: 1 },
    { name: "wide", at: 10, seconds: 20, gpus: 4 },
  ];
  const { history } = record(baseline("defrag"), nodes, jobs, { costs: { migrationMillis: 3000 } });
  assert.deepEqual(history.b, ["1 n2", "10 n1", "104 end"]);
  assert.deepEqual(history.wide, ["10 n2", "30 end"]);
  assert.equal(record(baseline("fifo"), nodes, jobs).starts.wide, 100);
});

Deno.test("every baseline starts the job with the higher priority first", () => {
  const jobs: TestJob[] = [
    { name: "running", at: 0, seconds: 10, cpus: 10, spec: { priority: 2 } },
    { name: "low", at: 1, seconds: 20, cpus: 10 },
    { name: "high", at: 2, seconds: 30, cpus: 10, spec: { priority: 1 } },
  ];
  for (const { name } of BASELINES) {
    assert.deepEqual(startsOf(name, jobs), { running: 0, high: 10, low: 40 }, name);
  }
});

Deno.test("srtf and tiresias evict a lower priority, and never a higher one", () => {
  const jobsWith = (priority: number): TestJob[] => [
    { name: "long", at: 0, seconds: 1000, cpus: 10, spec: { priority: 1 } },
    { name: "other", at: 900, seconds: priority > 1 ? 500 : 1, cpus: 10, spec: { priority } },
  ];
  for (const name of ["srtf", "tiresias"]) {
    assert.deepEqual([2, 0].map((it) => startsOf(name, jobsWith(it)).other), [900, 1000], name);
  }
});
