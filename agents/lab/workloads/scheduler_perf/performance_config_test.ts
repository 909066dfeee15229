/** Tests of the reader of scheduler_perf's files, and of their templates. */
import assert from "node:assert/strict";
import { join } from "node:path";
import fc from "fast-check";
import { readPerformanceConfig } from "./performance_config.ts";
import { objectsOf, templateValuesOf } from "./templates.ts";
import { type CreateNodes, matchesLabels } from "./workload.ts";

async function read(cases: unknown) {
  const directory = await Deno.makeTempDir();
  const path = join(directory, "performance-config.yaml");
  await Deno.writeTextFile(path, JSON.stringify(cases));
  return await readPerformanceConfig(path)
    .finally(() => Deno.remove(directory, { recursive: true }));
}

const CASE = {
  name: "A",
  labels: ["short"],
  featureGates: { First: true },
  metricsCollectorConfig: {},
  workloadTemplate: [
    { opcode: "sleep", durationParam: "$time" },
    { opcode: "createNodes", count: 1, templateParams: { cpu: "$cpu", list: "$list|[1]", n: 2 } },
  ],
  workloads: [
    { name: "a", threshold: 5, labels: ["slow"], params: { time: "1m", cpu: "600m" } },
    { name: "b", threshold: { topic: 5 }, featureGates: { First: false } },
  ],
};

Deno.test("a workload has the gates and labels of its case, and parameters for templates", async () => {
  const { testCases: [{ notes, operations, workloads: [a, b] }] } = await read([CASE]);
  assert.deepEqual([notes, a.notes], [[], []]);
  assert.deepEqual([a.params, a.threshold, b.threshold], [{ time: 60 }, 5, undefined]);
  assert.deepEqual([a.featureGates, b.featureGates], [{ First: true }, { First: false }]);
  assert.match(b.notes!.join(), /^the threshold is not applied/);
  const nodes = operations[1] as CreateNodes;
  assert.deepEqual(templateValuesOf(nodes, a), { cpu: "600m", list: [1], n: 2 });
  assert.throws(() => templateValuesOf(nodes, b), /needs the parameter cpu/);
  const selected = (...filters: string[]) =>
    [a, b].filter((it) => matchesLabels(it, filters)).map(({ name }) => name).join("");
  assert.deepEqual(
    [selected("short"), selected("+slow"), selected("short", "-slow")],
    ["ab", "a", "b"],
  );
});

Deno.test("an unknown field and an unused parameter are errors", async () => {
  const { problems } = await read([
    { ...CASE, colour: 1 },
    { ...CASE, workloadTemplate: [{ opcode: "sleep", duration: "1s", count: 1 }] },
    { ...CASE, workloads: [{ name: "a", treshold: 1 }] },
    { ...CASE, workloads: [{ name: "a", params: { tim: 1 } }] },
  ]);
  assert.deepEqual(problems, [
    "A: the case has the unknown field colour",
    "A: operation sleep has the unknown field count",
    "A: the workload has the unknown field treshold",
    "A: no operation uses the parameter tim of workload a",
  ]);
});

Deno.test("a case with a mistake is left out, with the field", async () => {
  const operations = [
    { opcode: "createNodes" },
    { opcode: "sleep", duration: "soon" },
    { opcode: "stopCollectingMetrics" },
  ];
  const { problems } = await read(operations.map((it) => ({ name: "A", workloadTemplate: [it] })));
  assert.deepEqual(problems, [
    "A: operation createNodes has neither count nor countParam",
    "A: duration of operation sleep: must be a duration such as 10s",
    "A: startCollectingMetrics and stopCollectingMetrics must alternate",
  ]);
});

Deno.test("any value of a field gives a case or a problem", async () => {
  const opcodes = ["createNodes", "createPods", "createPodSets", "createAny", "churn", "barrier"];
  const fields = ["count", "countParam", "templatePath", "createPodsOp", "labelSelector", "mode"];
  const operation = fc.tuple(
    fc.constantFrom(...opcodes),
    fc.constantFrom(...fields),
    fc.jsonValue(),
  )
    .map(([opcode, field, value]) => ({
      workloadTemplate: [{ opcode, count: 1, [field]: value }],
    }));
  const other = fc.dictionary(fc.constantFrom(...Object.keys(CASE)), fc.jsonValue());
  const cases = fc.sample(fc.oneof(operation, other), { numRuns: 300 });
  const { problems, testCases } = await read([null, ...cases.map((it) => ({ ...CASE, ...it }))]);
  assert.equal(problems.length + testCases.length, 301);
});

Deno.test("a template has an index, a count and arithmetic, and null is absent", () => {
  const text = "a: {{.Index}}\nb: {{ DivideInt 10 .Count }}\nc: {{Mod (AddInt .Index 1 2) 2}}\nd:";
  assert.deepEqual(objectsOf(text, 3)[2], { a: 2, b: 3, c: 1, metadata: {} });
  assert.throws(() => objectsOf("a: {{DivideInt 1 .Index}}", 1), /divides by zero/);
});

Deno.test("an object is decoded strictly, but the case of its fields is ignored", () => {
  const podOf = (container: string) =>
    objectsOf(`{apiVersion: v1, kind: Pod, spec: {containers: [${container}]} }`, 1)[0];
  assert.deepEqual(
    podOf("{name: c, Resources: {requests: {cpu: 0.2} } }").spec,
    { containers: [{ name: "c", resources: { requests: { cpu: "200m" } } }] },
  );
  assert.throws(() => podOf("{resorces: {} }"), /unknown field "spec.containers\[0\].resorces"/);
  assert.throws(() => podOf("{ports: 80}"), /cannot unmarshal number/);
});

Deno.test("a template has parameters, comparisons, JSON, and ranges over numbers", () => {
  const text = `{{$count := (or .count 2) | Int}}
a: [{{range $at := $count}}{{if ge $at ($.first | Int)}}{{$at}},{{end}}{{end}}]
b: {{(or .list nil) | JSON}}
c: {{if eq .mode "all"}}{{AddInt (Mod 5 3) .first}}{{end}}`;
  const render = (values: Record<string, unknown>) => objectsOf(text, 1, values)[0];
  assert.deepEqual(render({ first: 0 }), { a: [0, 1], metadata: {} });
  assert.deepEqual(
    render({ count: 4, first: 2, list: [{ x: 1 }], mode: "all" }),
    { a: [2, 3], b: [{ x: 1 }], c: 4, metadata: {} },
  );
  assert.throws(() => render({}), /not a number/);
  assert.throws(() => render({ first: 0, count: 1e9 }), /the limit is 10000/);
});
