/** An experiment of 24 short runs, with a custom policy, gangs, spot jobs and quotas. */
import assert from "node:assert/strict";
import { dirname, join, relative } from "node:path";
import { balsa } from "../cluster.ts";
import { filesBelow } from "../../../agents/lab/sources/files_below.ts";

export function table(head: string, count: number, row: (at: number) => unknown[]): string {
  return `${head}\n${Array.from({ length: count }, (_, at) => `${row(at)}\n`).join("")}`;
}

export const NODES = table(
  "sn,cpu_milli,memory_mib,gpu,model",
  30,
  (at) => [`n${at}`, 32_000, 65_536, [2, 4, 8][at % 3], at % 2 ? "T4" : "V100M16"],
);

export const PODS = table("name,cpu_milli,memory_mib,num_gpu,gpu_milli", 90, (at) => {
  return [
    `p${at}`,
    1000 * (1 + at % 7),
    1024,
    at % 11 ? 1 : 2,
    at % 11 ? [230, 470, 650, 1000][at % 4] : 1000,
  ];
});

const FILES = {
  "experiment.yaml": `title: A <small> experiment
workloads:
  - {name: shares, nodes: data/nodes.csv, pods: data/pods.csv, demand: 130, origin: invented}
  - {name: spot, trace: gfs, quotas: data/quotas.csv, heldOut: true}
policies: [fgd, random, policies/mine.ts]
seeds: 1..4
metric: gpu_allocated_percent
`,
  "data/nodes.csv": NODES,
  "data/pods.csv": PODS,
  "data/quotas.csv": "tenant,gpus\n1,6\n",
  "gfs/node_info_df.csv": table(
    "node_name,gpu_model,gpu_capacity_num,cpu_num",
    4,
    (at) => [at, "A10", 4, 64],
  ),
  "gfs/job_info_df.csv": table(
    "job_name,organization,gpu_model,cpu_request,gpu_request,worker_num,submit_time,duration,job_type",
    40,
    (
      at,
    ) => [
      at,
      at % 2,
      "A10",
      4,
      1 + at % 2,
      1 + at % 3,
      10 * at,
      60 + at,
      at % 5 < 2 ? "Spot" : "HP",
    ],
  ),
  "gfs/unrelated.bin": "not a table",
  "policies/mine.ts": `import { sum } from "./parts/sum.ts";
export default { score: (pod, node) => 100 - sum(node.freeGpuMilli) / 80 };
`,
  "policies/parts/sum.ts": "export const sum = (all) => all.reduce((a, b) => a + b, 0);\n",
};

/** Runs a function with a new directory that has `experiment.yaml` and its inputs. */
export async function withExperiment(use: (directory: string) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir({ prefix: "balsa-experiment-" });
  try {
    await Deno.chmod(directory, 0o755);
    await writeFiles(directory, FILES);
    await use(directory);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

export async function writeFiles(directory: string, files: Record<string, string>): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    await Deno.mkdir(dirname(join(directory, name)), { recursive: true });
    await Deno.writeTextFile(join(directory, name), text);
  }
}

/** @returns the text of all files below a directory, by relative path */
export async function readFiles(directory: string): Promise<Record<string, string>> {
  const paths = await filesBelow(directory);
  return Object.fromEntries(
    paths.map((it) => [relative(directory, it), Deno.readTextFileSync(it)]),
  );
}

/** Runs `balsa`, which must succeed. @returns its output */
export async function balsaOk(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await balsa(...args);
  assert.equal(code, 0, stderr);
  return stdout;
}
