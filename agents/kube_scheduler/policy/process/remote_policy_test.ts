/** Tests of policies in other processes: they see and do the same as in this one, and can fail. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { EMPTY_NODE, EMPTY_SPEC, type QueuePolicy } from "../../../../scheduler/mod.ts";
import { fromModule } from "../../../lab/simulation/policies/load_policy.ts";
import { SeededRandom } from "../../../lab/simulation/random.ts";
import { run } from "../../../lab/simulation/run.ts";
import type { SimulatedPod, Workload } from "../../../lab/simulation/workload.ts";
import type { Members } from "./messages.ts";
import { PolicyProcess } from "./policy_process.ts";
import { checkMembers, remoteQueuePolicy } from "./remote_policy.ts";
import everyCall from "./testdata/every_call.ts";

const directory = await Deno.makeTempDir();
addEventListener("unload", () => Deno.removeSync(directory, { recursive: true }));

/** Gangs, elastic gangs, shares of GPUs, unknown estimates, and a node that fails. */
function workloadOf(jobs: number): Workload {
  const random = new SeededRandom(3);
  const allocatable = { ...EMPTY_NODE.allocatable, cpuMilli: 8000, memoryBytes: 1e9 };
  const gpus = { count: 2, model: "T4" };
  const nodes = ["n0", "n1", "n2"]
    .map((name) => ({ ...EMPTY_NODE, name, allocatable, allowedPods: 110, gpus }));
  const specs = [1000, 2000, 3000, 5000].map((cpuMilli) => ({
    ...{ ...EMPTY_SPEC, requests: { ...EMPTY_SPEC.requests, cpuMilli }, nonzeroCpuMilli: cpuMilli },
    gpu: { count: 1, milli: cpuMilli / 5, models: [] },
  }));
  const pods = Array.from({ length: jobs }, (_, at): SimulatedPod[] => {
    const durationMillis = 1000 * (1 + random.below(30));
    const job = {
      ...{ spec: specs[random.below(4)], arrivalMillis: 1000 * at, durationMillis },
      ...{ tenant: "ab"[random.below(2)], ...at % 7 > 0 && { estimateMillis: 2 * durationMillis } },
    };
    if (at % 5 < 4) return [{ ...job, name: `p${at}` }];
    return [0, 1, 2].map((it) => ({ ...job, name: `g${at}-${it}`, gang: `g${at}`, minPods: 2 }));
  }).flat();
  const nodeChanges = [
    { atMillis: 20_500, name: "n2", node: null },
    { atMillis: 40_500, name: "n2", node: nodes[2] },
  ];
  return { nodes, nodeChanges, pods };
}

function simulate(policy: QueuePolicy, jobs: number) {
  const { error } = console;
  const printed: string[] = [];
  console.error = (line) => void printed.push(line);
  try {
    const input = { workload: workloadOf(jobs), seed: 1, typicalPods: [] };
    return { result: run({ ...input, policy: fromModule("it", policy) }), printed };
  } finally {
    console.error = error;
  }
}

function simulateFile(path: string, jobs: number, limitMillis = 60_000) {
  const process = new PolicyProcess({ path, text: Deno.readTextFileSync(path) });
  try {
    const members = process.loaded() as Members;
    checkMembers(members);
    return simulate(remoteQueuePolicy(process, members, limitMillis), jobs);
  } finally {
    process.stop();
  }
}

function problemOf(name: string, text: string, limitMillis?: number): string {
  Deno.writeTextFileSync(join(directory, name), text);
  try {
    return simulateFile(join(directory, name), 3, limitMillis).result.problem;
  } catch (error) {
    return (error as Error).message;
  }
}

Deno.test("every call has the same result in this process, in another one, and in Python", () => {
  const expected = simulate(everyCall, 80);
  assert.equal(expected.result.problem, "");
  assert(expected.result.preemptions > 0);
  assert(expected.printed.length > 80);
  for (const name of ["every_call.ts", "every_call.py"]) {
    const actual = simulateFile(join(import.meta.dirname!, "testdata", name), 80);
    assert.equal(actual.result.problem, "", name);
    assert.deepEqual(actual, expected, name);
  }
});

Deno.test("Python iterates over fitting jobs as this process does, mostly without a call", () => {
  const path = join(directory, "ahead.py");
  const text = [
    "def schedule(cluster):",
    "    for job in cluster.fitting():",
    "        if job.id % 5 == 0: cluster.rank(job, -job.id)",
    "        if job.id % 7 > 0 or len(cluster.changes) > 1: cluster.start(job)",
    "    if cluster.now_millis % 3000 == 0: cluster.start_fitting()",
  ].join("\n");
  const schedule: QueuePolicy["schedule"] = (cluster) => {
    for (const job of cluster.fitting()) {
      if (job.id % 5 === 0) cluster.rank(job, -job.id);
      if (job.id % 7 > 0 || cluster.changes.length > 1) cluster.start(job);
    }
    if (cluster.nowMillis % 3000 === 0) cluster.startFitting();
  };
  const callsOf = (looksAhead: boolean) => {
    const process = new PolicyProcess({ path, text });
    try {
      let count = 0;
      const request: PolicyProcess["request"] = (message, limitMillis, respond) =>
        process.request(message, limitMillis, (calls) => (count++, respond!(calls)));
      const members = { ...process.loaded() as Members, looksAhead };
      const actual = simulate(remoteQueuePolicy({ request }, members, 60_000), 80);
      assert.deepEqual(actual, simulate({ schedule }, 80));
      return count;
    } finally {
      process.stop();
    }
  };
  assert(callsOf(true) < callsOf(false) / 2);
});

Deno.test("a mistake in Python is reported with its line", () => {
  const schedule = (body: string) => `import os, sys\ndef schedule(cluster):\n    ${body}\n`;
  const cases: readonly (readonly [string, RegExp])[] = [
    [schedule("1 / 0"), /^ZeroDivisionError: division by zero \(it.py, line 3\), at nowMillis 0$/],
    [
      schedule("cluster.bind(cluster.first(), 'x')"),
      /^bind of job p0: .*no node "x" \(it.py, line 3/,
    ],
    [schedule("cluster.start('p0')"), /^start needs a job, not 'p0' \(it.py, line 3/],
    [
      schedule("cluster.startFitting()"),
      /no attribute startFitting; it has .*start_fitting.*line 3/,
    ],
    [schedule("cluster.first().duration_millis"), /only to a policy with oracle = True.*line 3/],
    [schedule("return list(cluster.pending())"), /^schedule returned \[<job 0 p0, pending>\]/],
    [schedule("cluster.rank(cluster.first(), 'x')"), /^rank of job p0: a rank is a number/],
    [schedule("yield"), /^schedule must not be async or a generator$/],
    [schedule("sys.exit(3)"), /^SystemExit: 3 \(it.py, line 3/],
    [schedule("os._exit(0)"), /^schedule failed: its process has exited/],
    [schedule("print('\\x1e')"), /output has the character U\+001E/],
    ["def order(job):\n    return float('nan')", /^order of job p0: a rank is .*, not NaN/],
    [
      "def order(job):\n    return job",
      /^order of job p0: a rank is .*, not "<job 0 p0, pending>"/,
    ],
    ["def order(job)\n", /^SyntaxError: .* \(it.py, line 1\)$/],
    ["import absent_module", /^ModuleNotFoundError: .*absent_module.* \(it.py, line 1\)$/],
    ["def order(job): return 1\ndef on_end(job): pass", /on_end \(line 2\) is never called/],
    ["queue = []", /^it defines none of the functions order, queue/],
    ["placement = 'tight'", /^it has the unknown placement tight; use one of .*best-fit/],
    ["queue = []\noracle = True\norder = lambda job: job.duration_millis", /^$/],
  ];
  for (const [text, expected] of cases) assert.match(problemOf("it.py", text), expected, text);
});

Deno.test("a policy that hangs is stopped, also in native code or while it makes calls", () => {
  for (
    const body of ["while True: pass", "time.sleep(999)", "9 ** 9 ** 99", "while 1: c.nodes()"]
  ) {
    assert.match(
      problemOf("hangs.py", `import time\ndef schedule(c):\n    ${body}\n`, 500),
      /^schedule took more than 0.5 s \(hangs.py, line 3\); check for an endless loop/,
      body,
    );
  }
  const hangs = problemOf("hangs.js", "export default { schedule() { for (;;); } };", 500);
  assert.match(hangs, /^schedule took more than 0.5 s; check for an endless loop/);
});

Deno.test("a mistake in TypeScript is reported with its line", () => {
  const schedule = (body: string) => `export default {\n  schedule(cluster) {\n${body}\n} };`;
  const cases: readonly (readonly [string, RegExp])[] = [
    [
      schedule("cluster.evict(cluster.first())"),
      /^evict of job p0: it is pending.*\(it.js, line 3/,
    ],
    [schedule("return [{ bind: 1 }]"), /^schedule: it returned an array; call the methods/],
    [schedule("Deno.exit(0)"), /^schedule failed: its process has exited/],
    ["export default { score() {}, onEnd() {} };", /^it has the unknown member onEnd/],
  ];
  for (const [text, expected] of cases) assert.match(problemOf("it.js", text), expected, text);
});
