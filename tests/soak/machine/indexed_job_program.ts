/**
 * Runs an experiment's Job on real containers, and writes the logs of its pods to a file. The test
 * starts it in a network namespace without a way out.
 */
import assert from "node:assert/strict";
import { Kubectl, withCluster } from "../../system/cluster.ts";
import { runtimeFlags, startRuntime } from "../../system/runtime/start.ts";

const [image, job, logFile] = Deno.args;
const runtime = await startRuntime();
try {
  await runtime.load([JSON.parse(image)]);
  await withCluster(runtimeFlags(runtime), async (cluster) => {
    const kubectl = new Kubectl("kubectl-1.36", cluster);
    await kubectl.ok("label namespace default pod-security.kubernetes.io/enforce=restricted");
    await kubectl.ok("apply -f -", job);
    const conditions = "get job experiment -o jsonpath={.status.conditions[*].type}";
    const ended = await kubectl.until(conditions, (it) => /Complete|Failed/.test(it), 300_000);
    const logs = await kubectl.ok("logs --selector job-name=experiment --tail -1");
    assert.match(ended, /Complete/, logs.slice(-2000));
    await Deno.writeTextFile(logFile, logs);
  });
} finally {
  await runtime.stop();
}
