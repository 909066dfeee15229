/** Runs a packed experiment as an Indexed Job with real containers, and compares it with one machine. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { projectRoot } from "../../source_tree.ts";
import { Kubectl, run, withCluster } from "../../system/cluster.ts";
import { RUNTIME_NEEDS, startRuntime } from "../../system/runtime/start.ts";
import { requireTool, systemTest } from "../../system/tools.ts";
import { balsaOk, readFiles, withExperiment } from "../../system/experiments/small_experiment.ts";

const IMAGE = "localhost/balsa-test/experiment:1";

/**
 * Adds the files that the pack's Containerfile gets from its base image and downloads: no image is
 * pulled.
 */
async function addDeno(root: string): Promise<void> {
  const copy = async (from: string, to: string) => {
    await Deno.mkdir(dirname(join(root, to)), { recursive: true });
    assert.equal((await run("cp", ["-RL", from, join(root, to)])).code, 0, from);
  };
  await copy(Deno.execPath(), "bin/deno");
  await copy(requireTool("busybox"), "bin/sh");
  await Deno.symlink("sh", join(root, "bin/dirname"));
  for (const [library] of (await run("ldd", [Deno.execPath()])).stdout.matchAll(/\/\S+/g)) {
    await copy(library, library);
  }
  const { npmCache } = JSON.parse((await run(Deno.execPath(), ["info", "--json"])).stdout);
  const { npm } = JSON.parse(Deno.readTextFileSync(join(projectRoot(), "agents/deno.lock")));
  const cached = Object.keys(npm).map((key) =>
    key.replace(/_[^/]*@.*/, "").replace(/(?<=.)@/, "/")
  );
  for (const { name: registry } of Deno.readDirSync(npmCache)) {
    for (const path of cached.map((it) => join(registry, it))) {
      if (existsSync(join(npmCache, path))) {
        await copy(join(npmCache, path), join(".cache/deno/npm", path));
      }
    }
  }
  await run("chmod", ["-R", "a+rX", root]);
}

systemTest(
  "an Indexed Job on real containers gives the same files as a run on one machine",
  ["kubectl-1.36", ...RUNTIME_NEEDS],
  () =>
    withExperiment(async (directory) => {
      const at = (path: string) => join(directory, path);
      await balsaOk("experiment", "run", at("experiment.yaml"), "--out", at("whole"));
      await balsaOk(
        "experiment",
        "pack",
        at("experiment.yaml"),
        "--inputs-only",
        "--out",
        at("image/experiment"),
      );
      await addDeno(at("image"));
      const job = await balsaOk(
        "experiment",
        "job",
        "--image",
        IMAGE,
        "--parts",
        "2",
        "--memory",
        "256",
      );
      const runtime = await startRuntime();
      try {
        await runtime.load([{ name: IMAGE, layers: [at("image")], config: {} }]);
        await withCluster(["--cri", `unix://${runtime.socketPath}`], async (cluster) => {
          const kubectl = new Kubectl("kubectl-1.36", cluster);
          await kubectl.ok("label namespace default pod-security.kubernetes.io/enforce=restricted");
          await kubectl.ok("apply -f -", job);
          const conditions = "get job experiment -o jsonpath={.status.conditions[*].type}";
          const ended = await kubectl.until(
            conditions,
            (it) => /Complete|Failed/.test(it),
            300_000,
          );
          const logs = await kubectl.ok("logs --selector job-name=experiment --tail -1");
          assert.match(ended, /Complete/, logs.slice(-2000));
          await Deno.writeTextFile(at("parts.log"), logs);
        });
      } finally {
        await runtime.stop();
      }
      await balsaOk("experiment", "merge", at("parts.log"), "--out", at("merged"));
      assert.deepEqual(await readFiles(at("merged")), await readFiles(at("whole")));
    }),
);
