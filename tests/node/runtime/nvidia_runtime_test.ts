/** Tests of a machine with NVIDIA's container runtime; a script that calls runc replaces it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { temporaryDirectory } from "../../../agents/package/files.ts";
import { balsaInside, Kubectl, withCluster } from "../../system/cluster.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
  type TestRuntime,
} from "../../system/runtime/start.ts";
import { requireTool, systemTest } from "../../system/tools.ts";

const NEEDS = ["kubectl-1.36", "runc-1.4", ...RUNTIME_NEEDS] as const;

/** Adds a handler to the runtime's configuration, as `nvidia-ctk runtime configure` does. */
async function addHandler({ name, socketPath }: TestRuntime, program: string): Promise<void> {
  const table = 'plugins."io.containerd.grpc.v1.cri".containerd.runtimes';
  const [file, lines] = name === "cri-o"
    ? ["crio.conf", [
      "[crio.runtime.runtimes.nvidia]",
      `runtime_path = "${program}"`,
      `runtime_root = "${join(socketPath, "../state/runc")}"`,
      'monitor_cgroup = "pod"',
    ]]
    : ["config.toml", [
      // In containerd 1.7, any handler replaces the default one.
      `[${table}.runc]`,
      'runtime_type = "io.containerd.runc.v2"',
      `[${table}.nvidia]`,
      'runtime_type = "io.containerd.runc.v2"',
      `[${table}.nvidia.options]`,
      `BinaryName = "${program}"`,
    ]];
  await Deno.writeTextFile(join(socketPath, "..", file), `${lines.join("\n")}\n`, { append: true });
}

systemTest("an installed NVIDIA runtime gets its RuntimeClass, and runs pods", NEEDS, async () => {
  using directory = temporaryDirectory();
  const [program, calls] = ["nvidia-container-runtime", "calls"].map((name) =>
    join(directory.path, name)
  );
  const script = `#!/bin/sh\necho "$@" >> ${calls}\nexec ${requireTool("runc-1.4")} "$@"\n`;
  await Deno.writeTextFile(program, script, { mode: 0o755 });
  const runtime = await startRuntime();
  const cri = ["--cri", `unix://${runtime.socketPath}`];
  const check = async () => {
    const path = ["env", `PATH=${directory.path}:${Deno.env.get("PATH")}`];
    return (await balsaInside(path, "check", "--data-dir", directory.path, ...cri)).stdout;
  };
  try {
    const command = `nvidia-ctk runtime configure --runtime=${runtime.name.replace("-", "")}`;
    assert.match(await check(), new RegExp(`^warning +NVIDIA .* ${command}`, "m"));
    await runtime.end();
    await addHandler(runtime, program);
    await runtime.start();
    assert.match(await check(), /^ok +NVIDIA +RuntimeClass nvidia$/m);
    await withCluster(runtimeFlags(runtime), async (cluster) => {
      const kubectl = new Kubectl("kubectl-1.36", cluster);
      const classes = "get runtimeclasses -o jsonpath={..metadata.name}={..handler}";
      await kubectl.until(classes, (text) => text === "nvidia=nvidia");
      await kubectl.ok("delete runtimeclass nvidia");
      await kubectl.until(classes, (text) => text === "nvidia=nvidia");
      const [node] = (await kubectl.ok("get nodes -o jsonpath={..metadata.name}")).split(" ");
      const spec = JSON.stringify({
        spec: { runtimeClassName: "nvidia", hostNetwork: true, nodeName: node },
      });
      await kubectl.ok(
        `run gpu --image ${TEST_IMAGE} --overrides '${spec}' --command -- sleep 600`,
      );
      await kubectl.until("get pod gpu", (text) => text.includes("Running"));
      assert.match(await Deno.readTextFile(calls), / create /);
    });
  } finally {
    await runtime.stop();
  }
});
