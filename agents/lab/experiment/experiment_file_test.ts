/** Tests of the reading of experiment files. */
import assert from "node:assert/strict";
import { ownFile } from "../../../tests/support/own_tables.ts";
import { readExperiment } from "./experiment_file.ts";

Deno.test("parameters can be named n or have the values on and off", async () => {
  const text = "parameters: {n: [1, 2], mode: [on, off], isStrict: true}\n" +
    "workloads: [{name: no, nodes: n.csv, pods: p.csv, heldOut: yes}]";
  const { parameters, workloads } = await readExperiment(ownFile("e.yaml", text), null);
  assert.deepEqual(parameters, { n: [1, 2], mode: ["on", "off"], isStrict: [true] });
  assert.deepEqual([workloads[0].name, workloads[0].heldOut], ["no", true]);
});
