/** Tests of settings, of speeds with limits and of first starts, against calculations by hand. */
import assert from "node:assert/strict";
import { endsOf, simulate } from "../../../../tests/support/model_runs.ts";
import { ownWorkload } from "../../../../tests/support/own_tables.ts";
import { PolicyDriver, Scheduler } from "../../../../scheduler/mod.ts";

const TIMES = "name,creation_time,deletion_time";
const oneJob = (seconds: number) => ownWorkload(["sn", "a", "b"], [TIMES, `p,0,${seconds}`]);

const POWER = `speed: (job) => (job.settings.watts ?? 300) / 300,
  metrics: {
    joules: ({ jobs }) => jobs.flatMap((job) => job.intervals).reduce(
      (sum, it) => sum + (it.settings.watts ?? 300) * (it.toMillis - it.fromMillis) / 1000, 0),
    parts: ({ jobs }) => jobs[0].intervals.length,
  }`;

Deno.test("settings change a job's speed, and a metric reads them over time", async () => {
  const policy = `schedule(c) {
    const job = c.job(0), seconds = c.nowMillis / 1000;
    if (seconds === 0) c.start(job);
    if (seconds === 100) c.configure(job, { watts: 1 }), c.configure(job, { watts: 150 });
    if (seconds === 200) c.configure(job, { watts: 150 }), c.evict(job);
    if (seconds === 300) c.configure(job, { note: "other settings stay" });
    if (seconds === 400) c.start(job);
    if (seconds === 500) c.configure(job, { watts: 600 });
    if (seconds < 500) c.wake(c.nowMillis + 100_000);
  }`;
  const result = await simulate(await oneJob(1000), policy, POWER);
  assert.deepEqual(endsOf(result), [500 + (1000 - 100 - 50 - 50) / 2]);
  assert.equal(result.metrics!.joules.value, 100 * 300 + 200 * 150 + 400 * 600);
  assert.equal(result.metrics!.parts.value, 4);
});

Deno.test("a job's settings also change the speed of its neighbours", async () => {
  const workload = await ownWorkload(["sn,cpu_milli", "a,2000"], [TIMES, "p,0,100", "q,0,1000"]);
  const policy = `schedule(c) {
    if (c.nowMillis === 0) c.startFitting(), c.wake(50_000);
    if (c.nowMillis === 50_000) c.configure(c.job(1), { greedy: true });
  }`;
  const model = `speed: (job, [node]) =>
    node.jobs.some((it) => it !== job && it.settings.greedy) ? 0.5 : 1`;
  assert.deepEqual(endsOf(await simulate(workload, policy, model)), [150, 1000]);
});

const EPOCHS = `speed({ doneMillis }) {
  const epoch = Math.floor(doneMillis / 100_000);
  return { speed: 1 / (epoch + 1) + 2, untilDoneMillis: 100_000 * (epoch + 1) };
}`;

Deno.test("a speed ends at its amount of work under every kind of policy, at any date", async () => {
  const expected = Array.from({ length: 50 }, (_, at) => 100 / (1 / (at + 1) + 2))
    .reduce((a, b) => a + b);
  for (const policy of ["first-fit", "fifo"]) {
    for (const start of [0, 1_700_000_000]) {
      const workload = await ownWorkload(["sn", "a"], [TIMES, `p,${start},${start + 5000}`]);
      const [end] = endsOf(await simulate(workload, policy, EPOCHS));
      assert(Math.abs(end - start - expected) < 1e-3, `${policy} at ${start}: ${end - start}`);
    }
  }
});

Deno.test("at the limit of a speed, the policy sees that the work is done", async () => {
  const rows = Array.from({ length: 20 }, (_, at) => `p${at},${at * 1001},${at * 1001 + 300}`);
  const policy = `schedule(c) {
    c.startFitting();
    for (const job of c.running()) if (job.doneMillis >= 200_000) c.configure(job, { seen: true });
  }`;
  const model = `speed: (job) => job.doneMillis < 2e5 ? { speed: 0.7, untilDoneMillis: 2e5 } : 1,
    metrics: { seen: ({ jobs }) => jobs.filter((job) => job.intervals.at(-1).settings.seen).length }`;
  const result = await simulate(await ownWorkload(["sn", "a"], [TIMES, ...rows]), policy, model);
  assert.equal(result.metrics!.seen.value, 20);
});

Deno.test("a job that loses its work has the speed of that work again", async () => {
  const model =
    `speed: (job) => job.doneMillis < 100_000 ? { speed: 1, untilDoneMillis: 100_000 } : 10`;
  const policy = `schedule(c) {
    if (c.nowMillis === 0) c.bind(c.job(0), "a");
    if (c.nowMillis === 100_000) c.migrate(c.job(0), "b");
  }`;
  const workload = {
    ...await oneJob(200),
    costs: { savesOnEviction: false, migrationMillis: 5_000 },
  };
  assert.deepEqual(endsOf(await simulate(workload, policy, model)), [100 + 5 + 100 + 10]);
});

Deno.test("the limits of an endless job's speed don't keep a run going", async () => {
  const workload = await ownWorkload(["sn", "a", "b"], [TIMES, "p,0,", "q,0,300"]);
  assert.equal((await simulate(workload, "fifo", EPOCHS)).problem, "");
});

Deno.test("only the first start has its cost", async () => {
  const workload = {
    ...await oneJob(100),
    costs: { firstStartMillis: 30_000, restartMillis: 5_000 },
  };
  assert.deepEqual(endsOf(await simulate(workload, "first-fit")), [130]);
  const policy = `schedule(c) {
    if (c.nowMillis === 0) c.bind(c.job(0), "a"), c.wake(50_000);
    if (c.nowMillis === 50_000) c.evict(c.job(0)), c.bind(c.job(0), "b");
  }`;
  assert.deepEqual(endsOf(await simulate(workload, policy)), [135]);
  const early = policy.replaceAll("50_000", "10_000");
  assert.deepEqual(endsOf(await simulate(workload, early)), [135]);
});

Deno.test("invalid settings and limits fail the run, and settings without a model warn", async () => {
  const workload = await oneJob(10);
  const configure = (settings: string) =>
    `schedule(c) { for (const job of c.startFitting()) c.configure(job, ${settings}); }`;
  const cases: [policy: string, model: string, problem: RegExp][] = [
    [configure("[1]"), POWER, /^configure of job p: expected values by name/],
    [configure("{ watts: NaN }"), POWER, /watts must be a finite number, a string or a boolean/],
    ["fifo", "speed: () => ({ speed: 1, until: 5 })", /has the unknown member until/],
    [
      "fifo",
      "speed: () => ({ speed: 1, untilDoneMillis: 5 })",
      /is 5, not a finite number above 5/,
    ],
  ];
  for (const [policy, model, problem] of cases) {
    assert.match((await simulate(workload, policy, model)).problem, problem);
  }
  const { warnings } = await simulate(workload, configure("{ watts: 1 }"));
  assert.match(warnings!.join(), /configure has no effect without a model/);
});

Deno.test("outside of a simulation, configure is rejected by name", () => {
  const { placer, profiles } = new Scheduler({});
  const driver = new PolicyDriver(placer, {
    profile: profiles.get("default-scheduler")!,
    policy: { schedule: (cluster) => cluster.configure(cluster.first()!, {}) },
  });
  assert.match(driver.step(0).problem, /^configure: it is available only in a simulation/);
});
