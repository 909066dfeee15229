/** Tests of `balsa benchmark --time virtual` with the real kube-scheduler, and with Balsa's. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { balsa } from "../cluster.ts";
import { requireTool, systemTest } from "../tools.ts";

const DAY = 86_400;
/** GPUs, arrival, run time and the expected start, in days, on one node with two GPUs. */
const PODS = [
  [2, 0, 100, 0],
  [2, 1, 10, 100],
  [1, 2, 1, 110],
  [2, 3, 5, 111],
  [1, 400, 100, 400],
] as const;

systemTest("virtual time replays more than a year, to the second", ["kube-scheduler"], async () => {
  const directory = await Deno.makeTempDir();
  const [nodes, pods] = ["nodes.csv", "pods.csv"].map((name) => join(directory, name));
  await Deno.writeTextFile(nodes, "sn,cpu_milli,memory_mib,gpu,model\na,8000,8192,2,T4\n");
  const rows = PODS.map(([gpus, arrival, days], at) =>
    `p${at},1000,1024,${gpus},1000,${arrival * DAY},${(arrival + days) * DAY}\n`
  );
  const head = "name,cpu_milli,memory_mib,num_gpu,gpu_milli,creation_time,deletion_time\n";
  await Deno.writeTextFile(pods, head + rows.join(""));
  const { code, stderr } = await balsa(
    ...["benchmark", "--time=virtual", `--nodes=${nodes}`, `--pods=${pods}`, `--out=${directory}`],
    ...["--scheduler=kube-scheduler,balsa", "--repeat=1"],
    `--program=kube-scheduler=${requireTool("kube-scheduler")}`,
  );
  assert.equal(code, 0, stderr);
  const lines = (await Deno.readTextFile(join(directory, "tables/pods.csv"))).trim().split(/\r?\n/);
  const times = lines.map((line) => line.split(",")).filter((row) => row[1] === "kube-scheduler")
    .map((row) => row.slice(3, 5).map((micros) => Math.floor(Number(micros) / 1e6) / DAY));
  assert.deepEqual(times, PODS.map(([, arrival, , start]) => [arrival, start]));
  const { runs } = JSON.parse(await Deno.readTextFile(join(directory, "results.json")));
  const gpuDays = PODS.reduce((sum, [gpus, , days]) => sum + gpus * days, 0);
  assert.equal(runs.length, 2);
  for (const { metrics } of runs) {
    assert.equal(metrics.unbound_pods, 0);
    assert.equal(metrics.gpu_allocated_percent.toFixed(2), (100 * gpuDays / (2 * 500)).toFixed(2));
  }
  await Deno.remove(directory, { recursive: true });
});

Deno.test("virtual time is rejected without a trace", async () => {
  const { code, stderr } = await balsa("benchmark", "--time=virtual");
  assert.notEqual(code, 0);
  assert.match(stderr, /--time virtual needs a trace/);
});
