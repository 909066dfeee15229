/** Tests of policies that keep state, print, fail or score out of range, in all commands. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { balsa } from "../../system/cluster.ts";
import {
  balsaOk,
  readFiles,
  withExperiment,
  writeFiles,
} from "../../system/experiments/small_experiment.ts";

function experiment(policies: string, seeds: string): string {
  const workload = "nodes: data/nodes.csv, pods: data/pods.csv";
  return `policies: [${policies}]\nseeds: ${seeds}\nworkloads:\n` +
    `- {name: a, ${workload}, demand: 130}\n- {name: b, ${workload}, demand: 110}\n`;
}

function workloadFlags(directory: string): string[] {
  const [nodes, pods] = ["nodes", "pods"].map((it) => join(directory, `data/${it}.csv`));
  return ["--nodes", nodes, "--pods", pods, "--demand", "130"];
}

Deno.test("each run has a fresh policy, whose messages stay out of the results", () =>
  withExperiment(async (directory) => {
    const at = (path: string) => join(directory, path);
    await writeFiles(directory, {
      "state.yaml": experiment("fgd, state.ts", "1..2"),
      "counter.ts": "let count = 0;\nexport const next = (): number => count++;",
      "state.ts": `import { next } from "./counter.ts";
        console.log("loaded");
        let own = 0;
        export default { score() {
          if (own === 0) console.log("scoring");
          return (37 * next() + own++) % 101;
        } };`,
    });
    const run = ["experiment", "run", at("state.yaml"), "--cores", "1"];
    const whole = await balsa(...run, "--out", at("whole"));
    assert.doesNotMatch(whole.stdout, /loaded|scoring/);
    assert.match(whole.stderr, /^(loaded\n)+(loaded\nscoring\n){4}$/);
    const runs = Deno.readTextFileSync(at("whole/runs.jsonl")).trimEnd().split("\n");
    const part = await balsa(...run, "--part", "2/2", "--out", "-");
    assert.match(part.stderr, /^(loaded\n)+$/);
    assert.deepEqual(part.stdout.trimEnd().split("\n"), runs.filter((_, at) => at % 2 === 0));

    const [first, second] = runs.slice(3, 5).map((it) =>
      JSON.parse(it).result.samples.at(-1).allocatedPercent
    );
    const flags = [...workloadFlags(directory), "--seeds", "1..2"];
    const { score } = JSON.parse(await balsaOk("experiment", "score", at("state.ts"), ...flags));
    assert.equal(score, (first + second) / 2);
    const compared = await balsaOk(
      "simulate",
      "--all-metrics",
      "--moved=3",
      ...flags,
      "--policy",
      `fgd,${at("state.ts")}`,
    );
    assert.doesNotMatch(compared, /loaded|scoring/);
  }));

Deno.test("a score out of range fails the policy, in a simulation and in an experiment", () =>
  withExperiment(async (directory) => {
    const at = (path: string) => join(directory, path);
    await writeFiles(directory, {
      "big.yaml": experiment("big.ts, fgd, random", "1..2"),
      "big.ts": "export default { score: (pod, node) => node.freeCpuMilli };",
    });
    const simulated = await balsa(
      "simulate",
      ...workloadFlags(directory),
      "--policy",
      at("big.ts"),
    );
    assert.equal(simulated.code, 1);
    assert.match(simulated.stderr, /big.* from 0 to 100, not 32000/);
    const { code, stderr } = await balsa("experiment", "run", at("big.yaml"), "--out", at("out"));
    assert.equal(code, 1);
    assert.match(stderr, /policy big failed on a.* from 0 to 100, not 32000/);

    // A failed policy has no numbers, and nothing is tested against it.
    const files = await readFiles(at("out"));
    assert.match(files["tables/comparison.tex"], /^a & \$-\$( & [\d.]+ \$\\pm\$[\d.]+){2} & /m);
    assert.match(files["tables/comparison.csv"], /^a,gpu_allocated_percent,big,,,,100,{9}"score/m);
    assert.match(files["tables/comparison.csv"], /^a,gpu_allocated_percent,fgd(,[-\d.]+){4},{9}$/m);
    assert.match(files["tables/runs.csv"], /^a,big,1,\d+,+"score/m);
    assert.match(files["tables/ranking.csv"], /^a,,[12],[12],1,$/m);
    assert.doesNotMatch(files["figures/gpu_allocated_a.svg"], />big</);
    assert.equal(
      files["figures/comparison.svg"].match(/<circle /g)!.length,
      4,
    );
  }));

Deno.test("one seed gives no interval and no test", () =>
  withExperiment(async (directory) => {
    const at = (path: string) => join(directory, path);
    await writeFiles(directory, { "one.yaml": experiment("fgd, random", "1") });
    const printed = await balsaOk("experiment", "run", at("one.yaml"), "--out", at("out"));
    assert.doesNotMatch(printed, /=|ranking holds/);
    assert.match(
      Deno.readTextFileSync(at("out/tables/comparison.csv")),
      /^a,gpu_allocated_percent,random,[\d.]+,,,100,[-\d.]+,,,[-\d.]+,{5}$/m,
    );
    const { baseline: { difference: { mean, low, high } } } = JSON.parse(
      await balsaOk(
        "experiment",
        "score",
        "random",
        "--experiment",
        at("one.yaml"),
        "--baseline",
        "fgd",
      ),
    );
    assert.deepEqual([typeof mean, low, high], ["number", null, null]);
  }));
