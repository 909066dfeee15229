/** Tests of the branches for macOS, on Linux with the platform replaced. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { temporaryDirectory } from "../../agents/package/files.ts";
import { freePort } from "../free_port.ts";
import { balsaBy, Kubectl, SOURCES, startBalsa } from "../system/cluster.ts";
import { systemTest } from "../system/tools.ts";
import { TIMEOUT } from "../until.ts";

const PRELOAD = `--preload=${join(import.meta.dirname!, "as_macos.ts")}`;
const MACOS = { command: SOURCES.command.toSpliced(2, 0, PRELOAD) };
const REFUSAL = /needs Linux, and this machine runs macOS/;

systemTest("on macOS, up runs a Deployment on simulated nodes", ["kubectl-1.36"], async () => {
  using directory = temporaryDirectory();
  const dataDir = directory.path;
  const place = ["--data-dir", dataDir, "--root-dir", join(dataDir, "kubelet")];
  const up = await startBalsa(["up", ...place, "--cri=none", `--port=${freePort()}`], [], MACOS);
  try {
    const kubeconfig = join(dataDir, "kubeconfig");
    const kubectl = new Kubectl("kubectl-1.36", { dataDir, kubeconfig });
    await kubectl.ok("create deployment web --image=registry.example/web:1 --replicas=3");
    await kubectl.ok(`rollout status deployment/web ${TIMEOUT}`);
    assert.match(await kubectl.ok("get --raw /version"), /"darwin\//);
    assert.match(await kubectl.ok("get --raw /metrics"), /^process_resident_memory_bytes [1-9]/m);
  } finally {
    await up.stop();
  }
  assert.equal(await up.exited, 0, up.printed());
  assert.doesNotMatch(up.printed(), /\b(error|warn)/i);
});

systemTest(
  "on macOS, simulations run, and features of Linux are rejected by name",
  [],
  async () => {
    using directory = temporaryDirectory();
    const at = (name: string) => join(directory.path, name);
    const files = {
      "nodes.csv": "sn,cpu_milli,memory_mib,gpu,model\nn,96000,393216,8,V100",
      "pods.csv": "name,cpu_milli,memory_mib,num_gpu,gpu_milli,creation_time,deletion_time\n" +
        "a,4000,1024,8,1000,0,60",
      "snake.py": "def schedule(cluster):\n    cluster.start_fitting()",
    };
    for (const [name, text] of Object.entries(files)) {
      await Deno.writeTextFile(
        at(name),
        `${text}\n`,
      );
    }
    const simulate = ["simulate", "--nodes", at("nodes.csv"), "--pods", at("pods.csv"), "--policy"];
    for (const args of [[...simulate, "fifo"], ["agent", "--help"]]) {
      const { code, stderr } = await balsaBy(MACOS, [], args);
      assert.equal(code, 0, stderr);
    }
    // Each of these would also fail on Linux, or has no effect outside of the directory.
    const rejected = [
      ["check", "--unknown"],
      ["up", "--data-dir", at("data"), `--cri=unix://${at("absent.sock")}`],
      ["up", "--data-dir", at("data"), "--cri=none", "--policy", at("absent.ts")],
      [...simulate, at("snake.py")],
    ];
    for (const args of rejected) {
      const { code, stderr } = await balsaBy(MACOS, [], args);
      assert.match(stderr, REFUSAL, args.join(" "));
      assert.equal(code, 1);
    }
  },
);
