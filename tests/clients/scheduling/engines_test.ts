/**
 * Tests that `simulate`, `simulate --with-controllers` and `benchmark --time virtual` give the same
 * results for the default scheduler, under the same names, if it has to choose among victims.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { SeededRandom } from "../../../agents/lab/simulation/random.ts";
import { scaled } from "../../scale.ts";
import { balsa } from "../../system/cluster.ts";
import { balsaOk, table } from "../../system/experiments/small_experiment.ts";
import { withDirectory } from "../../system/store/member_process.ts";
import { systemTest } from "../../system/tools.ts";
import { benchmark, readRows, write } from "./benchmark_runs.ts";

/** Each pod has one CPU and one GPU. Times are seconds. */
type Job = readonly [arrival: number, duration: number, priority: number, pods: number];

const METRICS = [
  ...["preemptions", "unschedulable_pods", "waiting_mean_seconds", "waiting_p99_seconds"],
  ...["completion_mean_seconds", "cpu_allocated_percent", "gpu_allocated_percent"],
];

function manifestsOf(jobs: readonly Job[]): string {
  const classes = [...new Set(jobs.map((job) => job[2]))].map((value) => (
    {
      apiVersion: "scheduling.k8s.io/v1",
      kind: "PriorityClass",
      metadata: { name: `p${value}` },
      value,
    }
  ));
  const objects = jobs.flatMap(([arrival, duration, priority, pods], at) => {
    const name = `job-${at}`;
    const metadata = { name, annotations: { "balsa.dev/arrival": `${arrival}s` } };
    const resources = { limits: { cpu: "1", "nvidia.com/gpu": "1" } };
    const priorityClassName = `p${priority}`;
    const template = {
      metadata: { annotations: { "balsa.dev/duration": `${duration}s` } },
      spec: {
        ...{ restartPolicy: "Never", priorityClassName, terminationGracePeriodSeconds: 0 },
        ...pods > 1 && { schedulingGroup: { podGroupName: name } },
        containers: [{ name: "main", image: "pause", resources }],
      },
    };
    const spec = { priorityClassName, schedulingPolicy: { gang: { minCount: pods } } };
    return [
      ...pods > 1
        ? [{ apiVersion: "scheduling.k8s.io/v1beta1", kind: "PodGroup", metadata, spec }]
        : [],
      {
        apiVersion: "batch/v1",
        kind: "Job",
        metadata,
        spec: { parallelism: pods, completions: pods, template },
      },
    ];
  });
  return JSON.stringify({ apiVersion: "v1", kind: "List", items: [...classes, ...objects] });
}

/** @param gpus of each node. @returns the metrics of the benchmark */
async function assertOneAnswer(directory: string, gpus: readonly number[], jobs: readonly Job[]) {
  const machines = table(
    "sn,cpu_milli,memory_mib,gpu,model",
    gpus.length,
    (at) => [`n${at}`, 8000, 8192, gpus[at], "T4"],
  );
  const rows = table(
    "arrival,duration,priority,pods,gpus,cpus",
    jobs.length,
    (at) => [...jobs[at], jobs[at][3], jobs[at][3]],
  );
  const nodes = ["--nodes", write(directory, "nodes.csv", machines)];
  const pods = ["--pods", write(directory, "jobs.csv", rows)];
  const manifests = ["--manifests", write(directory, "jobs.json", manifestsOf(jobs))];
  const simulate = async (...flags: string[]) => {
    await balsaOk("simulate", ...nodes, ...flags, "--policy", "balsa", "--out", directory);
    return readRows(join(directory, "tables/runs.csv"))[0];
  };
  const simulated = await simulate(...pods);
  const controlled = await simulate(...manifests, "--with-controllers");
  const { code, runs: [{ metrics }], stderr } = await benchmark(
    directory,
    ...nodes,
    ...pods,
    "--time=virtual",
    "--check",
  );
  assert.equal(code, 0, stderr);
  const assertNear = (name: string, value: number, tolerance: number) =>
    assert(
      Math.abs(value - parseFloat(simulated[name])) <= tolerance,
      `${name} is ${value}, but simulated ${simulated[name]}`,
    );
  for (const name of [...METRICS, "lost_cpu_hours", "lost_gpu_hours", "makespan_seconds"]) {
    assertNear(name, metrics[name], 0.01);
  }
  // With controllers, a preemptor can spend a second in backoff.
  for (const name of METRICS) {
    assertNear(name, parseFloat(controlled[name]), name.endsWith("_seconds") ? 2 : 0.1);
  }
  return metrics;
}

for (let seed = 1; seed <= scaled(10); seed++) {
  for (const [preemptor, size] of [["a pod", 1], ["a gang", 3]] as const) {
    systemTest(
      `the engines agree that ${preemptor} evicts the youngest pods (seed ${seed})`,
      [],
      () =>
        withDirectory(async (directory) => {
          const random = new SeededRandom(seed);
          // With several pods on a node, a gang's victims would depend on ties in their placement.
          const gpus = size === 1 ? [2, 2, 2, 2] : Array(8).fill(1);
          const low = Array.from(
            { length: 8 },
            (_, at): Job => [at * 100, 2000 + random.below(900), 0, 1],
          );
          const arrival = 800 + random.below(200);
          const metrics = await assertOneAnswer(directory, gpus, [...low, [
            arrival,
            300,
            10,
            size,
          ]]);
          const lostSeconds = low.slice(-size).reduce((sum, [start]) => sum + arrival - start, 0);
          assert.deepEqual(
            [
              metrics.preemptions,
              metrics.needless_victims,
              Math.round(3600 * metrics.lost_cpu_hours),
            ],
            [size, 0, lostSeconds],
          );
        }),
    );
  }
}

systemTest(
  "the engines agree that the pods of a gang end together",
  [],
  () =>
    withDirectory(async (directory) => {
      const jobs: Job[] = [[0, 500, 3, 2], [10, 1000, 0, 1], [20, 100, 3, 2]];
      assert.equal((await assertOneAnswer(directory, [1, 1, 1], jobs)).preemptions, 0);
    }),
);

for (let seed = 1; seed <= scaled(10); seed++) {
  systemTest(
    `simulate, experiment run and benchmark agree on a generated table (seed ${seed})`,
    [],
    () =>
      withDirectory(async (directory) => {
        const random = new SeededRandom(seed);
        const machines = table("sn,cpu_milli,memory_mib,gpu", 3, (at) => [`n${at}`, 8000, 8192, 4]);
        // The fractions keep events apart.
        const rows = table("arrival,duration,time_limit,gpus,priority", 12, (at) => [
          ...[50 * at, 100 + random.below(900) + (at + 1) / 37, 800 + (at + 1) / 41],
          ...[1 + random.below(4), random.below(2)],
        ]);
        const [nodes, pods] = [
          write(directory, "n.csv", machines),
          write(directory, "j.csv", rows),
        ];
        const policies = ["fifo", "sjf", "best-fit"];
        const experiment = JSON.stringify({
          policies,
          seeds: 42,
          workloads: [{ name: "w", nodes, pods }],
        });
        const runsOf = async (out: string, ...command: string[]) => {
          await balsaOk(...command, "--out", join(directory, out));
          return readRows(join(directory, out, "tables/runs.csv"));
        };
        const files = ["--nodes", nodes, "--pods", pods];
        const simulated = await runsOf("s", "simulate", ...files, `--policy=${policies}`);
        const repeated = await runsOf(
          "e",
          "experiment",
          "run",
          write(directory, "e.yaml", experiment),
        );
        const { runs, stderr } = await benchmark(
          directory,
          ...files,
          "--time=virtual",
          "--scheduler=fifo,sjf",
        );
        assert.equal(runs.length, 2, stderr);
        for (const name of [...METRICS, "makespan_seconds", "slowdown_mean"]) {
          assert.deepEqual(repeated.map((it) => it[name]), simulated.map((it) => it[name]), name);
          for (const [at, { metrics }] of runs.entries()) {
            const message = `${name} of ${policies[at]}: ${metrics[name]}, ${simulated[at][name]}`;
            assert(Math.abs(metrics[name] - parseFloat(simulated[at][name])) < 0.01, message);
          }
        }
      }),
  );
}

systemTest(
  "input that a command would not use is rejected by name",
  [],
  () =>
    withDirectory(async (directory) => {
      const files = [
        ...["--nodes", write(directory, "n.csv", "sn,cpu_milli,memory_mib,gpu\nn,1000,1,1")],
        ...["--pods", write(directory, "j.csv", "arrival,duration,gpus\n0,100,0.5")],
      ];
      const virtual = ["benchmark", "--time=virtual", "--out", directory];
      const cases = [
        [
          ["simulate", "--sample=1", "--machines=4", "--duration=1s"],
          /--sample [^]*--machines [^]*--duration /,
        ],
        [virtual, /job-1 requests a share of a GPU[^]*--whole-gpus/],
        [[...virtual, "--whole-gpus", "--scheduler=srtf"], /srtf decides by run times/],
      ] as const;
      for (const [command, message] of cases) {
        const { code, stderr } = await balsa(...command, ...files);
        assert.notEqual(code, 0);
        assert.match(stderr, message);
      }
    }),
);
