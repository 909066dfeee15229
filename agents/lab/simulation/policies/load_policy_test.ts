/** Tests of scheduling policies by name, by configuration and by module, and of invalid ones. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { EMPTY_NODE, EMPTY_SPEC } from "../../../../scheduler/mod.ts";
import { run, typicalPodsIn } from "../run.ts";
import { SeenScores } from "./checked_scores.ts";
import { findPolicySource, loadPolicy } from "./load_policy.ts";

const directory = await Deno.makeTempDir();
addEventListener("unload", () => Deno.removeSync(directory, { recursive: true }));

async function pathOf(name: string, text: string): Promise<string> {
  const path = join(directory, name);
  await Deno.writeTextFile(path, text);
  return path;
}

const nodes = ["a", "b", "c"].map((name) => ({
  ...EMPTY_NODE,
  name,
  allocatable: { ...EMPTY_NODE.allocatable, cpuMilli: 4000, memoryBytes: 1e10 },
  allowedPods: 10,
}));
const spec = { ...EMPTY_SPEC, requests: { ...EMPTY_SPEC.requests, cpuMilli: 1000 } };
const pods = [0, 1, 2].map((at) => ({
  name: `p${at}`,
  spec,
  arrivalMillis: at,
  durationMillis: null,
}));

async function placementsWith(path: string) {
  const policy = await loadPolicy(await findPolicySource(path));
  const { placements, problem } = run({
    workload: { nodes, pods },
    policy,
    seed: 1,
    typicalPods: [],
  });
  return { placements: placements.join(" "), problem };
}

Deno.test("a custom policy filters and scores", async () => {
  const path = await pathOf(
    "mine.ts",
    `export default {
      filter: (pod: unknown, node: { name: string }) => node.name !== "c" || "c is mine",
      score: (pod: unknown, node: { name: string; podCount: number }) =>
        node.name === "b" && node.podCount < 2 ? 99.5 : 1,
    };`,
  );
  assert.deepEqual(await placementsWith(path), { placements: "b b a", problem: "" });
});

Deno.test("a custom policy can write whole columns of scores", async () => {
  const path = await pathOf(
    "columns.js",
    `export default { scoreRows(pod, nodes, scores, from, to) {
      for (let row = from; row < to; row++) scores[row] = 50 - 10 * nodes.podCount[row] + row;
    } };`,
  );
  assert.deepEqual(await placementsWith(path), { placements: "c b a", problem: "" });
});

Deno.test("the result of a failing policy is ignored", async () => {
  const broken = await pathOf("broken.js", "export default { score: () => { throw Error('no') } }");
  assert.deepEqual(await placementsWith(broken), {
    placements: "a a a",
    problem: "no (broken.js, line 1)",
  });
  const odd = await pathOf("odd.js", "export default { score: () => 'much' }");
  const problem = 'score must be a number from 0 to 100, not "much"';
  assert.deepEqual(await placementsWith(odd), { placements: "a a a", problem });
});

Deno.test("scoreRows fails with a score out of range, unless a filter rejected the node", async () => {
  const code = "scoreRows(pod, nodes, scores) { scores.set([1, 100 + 1e-12, -7]); }";
  const { problem } = await placementsWith(await pathOf("low.js", `export default { ${code} }`));
  assert.equal(problem, "score must be a number from 0 to 100, not -7");
  const filtered = `export default { filter: (pod, node) => node.name !== "c", ${code} }`;
  assert.deepEqual(await placementsWith(await pathOf("filtered.js", filtered)), {
    placements: "b b b",
    problem: "",
  });
});

Deno.test("later runs use the same code, also if the file was edited", async () => {
  const code = (name: string) =>
    `export default { filter: (_: unknown, node: { name: string }) => node.name === "${name}" }`;
  const before = await placementsWith(await pathOf("edited.ts", code("b")));
  assert.deepEqual(await placementsWith(await pathOf("edited.ts", code("c"))), before);
});

Deno.test("a custom policy can import modules that use packages", async () => {
  const experiment = new URL("../../experiment/experiment_file.ts", import.meta.url);
  const path = await pathOf(
    "packages.ts",
    `import "${experiment}"; export default { score: () => 1 }`,
  );
  assert.deepEqual(await placementsWith(path), { placements: "a a a", problem: "" });
});

Deno.test("a scheduler configuration can be used as a policy", async () => {
  const path = await pathOf(
    "packed.yaml",
    "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nprofiles:\n" +
      "- schedulerName: other\n  pluginConfig:\n  - name: NodeResourcesFit\n    args:\n" +
      "      scoringStrategy: {type: MostAllocated, resources: [{name: cpu, weight: 9}]}\n",
  );
  const { placements } = await placementsWith(path);
  assert.equal(new Set(placements.split(" ")).size, 1);
});

Deno.test("an invalid policy is rejected with the reason", async () => {
  const cases: readonly [string, RegExp][] = [
    ["fastest", /fastest is neither a file .* nor one of default, .*fgd/],
    [await pathOf("none.js", "export const x = 1"), /no default export with a function filter/],
    [await pathOf("wrong.js", "export default ("), /can't be loaded/],
    [await pathOf("lost.js", 'import "./nowhere.js"'), /not found .*nowhere\.js/],
    [await pathOf("wrong.yaml", "kind: Pod"), /wrong\.yaml: /],
  ];
  for (const [path, message] of cases) await assert.rejects(findPolicySource(path), message);
});

Deno.test("a scheduler configuration without settings is the default policy, with GPUs, too", async () => {
  const path = await pathOf(
    "plain.yaml",
    "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nprofiles:\n" +
      "- schedulerName: default-scheduler\n",
  );
  const gpuNodes = nodes.map((node) => ({ ...node, gpus: { count: 2, model: "T4" } }));
  const gpuPods = Array.from({ length: 9 }, (_, at) => ({
    name: `g${at}`,
    spec: { ...spec, gpu: { count: 1, milli: at % 2 === 0 ? 1000 : 500, models: [] } },
    arrivalMillis: at,
    durationMillis: null,
  }));
  const workload = { nodes: gpuNodes, pods: gpuPods };
  const [plain, byDefault] = await Promise.all([path, "default"].map(async (text) => {
    const policy = await loadPolicy(await findPolicySource(text));
    return run({ workload, policy, seed: 3, typicalPods: typicalPodsIn(workload) });
  }));
  assert.deepEqual({ ...plain, policy: "default" }, byDefault);
  assert.equal(plain.unschedulable, 2);
});

Deno.test("an error of JavaScript in a policy names its file and line", async () => {
  const code = "export default {\n  score: (pod: unknown, node: any) =>\n    node.gpus.length,\n};";
  const { problem } = await placementsWith(await pathOf("my policy.ts", code));
  assert.match(problem, /reading 'length'\) \(my policy\.ts, line 3\)$/);
});

Deno.test("scores that are all between 0 and 1 get a warning, unless they are integers", async () => {
  const warningOf = async (name: string, score: string) => {
    const seen = new SeenScores();
    const path = await pathOf(name, `export default { score: (pod, node) => ${score} }`);
    const policy = await loadPolicy(await findPolicySource(path), seen);
    run({ workload: { nodes, pods }, policy, seed: 1, typicalPods: [] });
    return seen.warning;
  };
  const share = "node.freeCpuMilli / node.cpuMilli";
  assert.match(await warningOf("share.js", share) ?? "", /^all scores were between 0 and 1/);
  assert.equal(await warningOf("percent.js", `100 * ${share}`), null);
  assert.equal(await warningOf("binary.js", "node.podCount === 0 ? 1 : 0"), null);
});
