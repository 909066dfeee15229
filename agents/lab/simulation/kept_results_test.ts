/** Tests of an interrupted experiment, which continues with the same results. */
import assert from "node:assert/strict";
import { EMPTY_NODE, EMPTY_SPEC } from "../../../scheduler/mod.ts";
import { runWorkloadExperiment, type WorkloadExperiment } from "./experiment.ts";
import { KeptResults } from "./kept_results.ts";

const EXPERIMENT: WorkloadExperiment = {
  trace: {
    nodes: [{ ...EMPTY_NODE, name: "a", allowedPods: 1 }],
    pods: [{ name: "p", spec: EMPTY_SPEC, arrivalMillis: 0, durationMillis: 500 }],
  },
  policies: [{ kind: "builtIn", name: "default", policy: "default" }],
  seeds: [1, 2, 3],
  demandPercent: null,
  scale: 1,
};

Deno.test("results are saved, and the task of an incomplete line runs again", async () => {
  const path = await Deno.makeTempFile();
  const runAll = async () =>
    await runWorkloadExperiment(EXPERIMENT, 1, () => {}, await KeptResults.open(path, EXPERIMENT));
  try {
    const results = await runAll();
    const text = await Deno.readTextFile(path);
    assert.equal(text.trim().split("\n").length, 4);
    await Deno.writeTextFile(path, text.slice(0, -20));
    const kept = await KeptResults.open(path, EXPERIMENT);
    const [policy] = EXPERIMENT.policies;
    assert.deepEqual(kept.find({ policy, seed: 2 }), results[1]);
    assert.equal(kept.find({ policy, seed: 3 }), undefined);
    assert.deepEqual(await runAll(), results);
    assert.equal(await Deno.readTextFile(path), text);
    const preempted = text.replace('"preemptions":0', '"preemptions":1');
    for (
      const [saved, outdated] of [[preempted, 0], [
        preempted.replaceAll(',"method":3', ""),
        1,
      ]] as const
    ) {
      await Deno.writeTextFile(path, saved);
      assert.equal((await KeptResults.open(path, EXPERIMENT)).outdated, outdated);
    }
    await assert.rejects(KeptResults.open(path, { ...EXPERIMENT, scale: 2 }), /another experiment/);
  } finally {
    await Deno.remove(path);
  }
});
