/** Tests of the reading of experiment files. */
import assert from "node:assert/strict";
import { ownFile } from "../../../tests/support/own_tables.ts";
import {
  checkExperiment,
  directionOf,
  loadEntry,
  readExperiment,
  sourceOf,
} from "./experiment_file.ts";

Deno.test("parameters can be named n or have the values on and off", async () => {
  const text = "parameters: {n: [1, 2], mode: [on, off], isStrict: true}\n" +
    "workloads: [{name: no, nodes: n.csv, pods: p.csv, heldOut: yes}]";
  const { parameters, workloads } = await readExperiment(ownFile("e.yaml", text), null);
  assert.deepEqual(parameters, { n: [1, 2], mode: ["on", "off"], isStrict: [true] });
  assert.deepEqual([workloads[0].name, workloads[0].heldOut], ["no", true]);
});

Deno.test("sample has the name of its flag, and part is an alias", () => {
  const shareOf = (fields: object) => {
    const { workloads } = checkExperiment("e", {
      workloads: [{ name: "w", trace: "t", ...fields }],
    });
    const source = sourceOf(workloads[0]);
    return source.kind === "trace" && source.options.part;
  };
  assert.deepEqual([{ sample: 10 }, { part: 10 }, {}].map(shareOf), [0.1, 0.1, 1]);
  assert.throws(() => shareOf({ sample: 10, part: 20 }), /set only one/);
});

Deno.test("a list of loads gives a workload for each", () => {
  const read = (load: unknown) =>
    checkExperiment("e", { workloads: [{ name: "w", trace: "t", load }] }).workloads;
  assert.deepEqual(read([0.5, 0.9]).map((it) => [it.name, it.load]), [
    ["w-0.5", 0.5],
    ["w-0.9", 0.9],
  ]);
  assert.throws(() => read([0.5, 90]), /workloads\[0\].load/);
});

Deno.test("the metric can be a count, or that of a class of jobs", async () => {
  const nodes = ownFile("n.csv", "sn,cpu_milli,memory_mib\nn,8000,1024");
  const pods = ownFile("j.csv", "arrival,duration,cpus\n0,1,8");
  const read = (metric: string, by?: string) =>
    checkExperiment("e", { metric, workloads: [{ name: "w", nodes, pods, by }] });
  const metric = "slowdown_mean:5-8 CPUs";
  assert.equal(read("unfinished_jobs").metric, "unfinished_jobs");
  assert.throws(() => read(metric), /needs a workload with by/);
  const loaded = await loadEntry(read(metric, "size").workloads[0]);
  assert.equal(directionOf(metric, [loaded]), "lower");
  assert.throws(() => directionOf("slowdown_mean:1 GPU", [loaded]), /not one of .*5-8 CPUs/);
});
