/** Tests of a machine with NVIDIA's container runtime; a script that calls runc replaces it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { temporaryDirectory } from "../../../agents/package/files.ts";
import { balsaInside, Kubectl, withCluster } from "../../system/cluster.ts";
import { startContainerd, TEST_IMAGE } from "../../system/containerd.ts";
import { requireTool, systemTest } from "../../system/tools.ts";

const NEEDS = ["root", "kubectl-1.36", "containerd", "ctr", "runc", "busybox"] as const;
const RUNTIME = 'plugins."io.containerd.grpc.v1.cri".containerd.runtimes.nvidia';

systemTest("an installed NVIDIA runtime gets its RuntimeClass, and runs pods", NEEDS, async () => {
  using directory = temporaryDirectory();
  const [program, calls] = ["nvidia-container-runtime", "calls"].map((name) =>
    join(directory.path, name)
  );
  const script = `#!/bin/sh\necho "$@" >> ${calls}\nexec ${requireTool("runc")} "$@"\n`;
  await Deno.writeTextFile(program, script, { mode: 0o755 });
  const runtime = await startContainerd([], { hasNetwork: false });
  const cri = ["--cri", `unix://${runtime.socketPath}`];
  const check = async () => {
    const path = ["env", `PATH=${directory.path}:${Deno.env.get("PATH")}`];
    return (await balsaInside(path, "check", "--data-dir", directory.path, ...cri)).stdout;
  };
  try {
    assert.match(
      await check(),
      /^warning +NVIDIA .* nvidia-ctk runtime configure --runtime=containerd/m,
    );
    await runtime.end();
    const config = `[${RUNTIME}]\nruntime_type = "io.containerd.runc.v2"\n` +
      `[${RUNTIME}.options]\nBinaryName = "${program}"\n`;
    await Deno.writeTextFile(join(runtime.socketPath, "../config.toml"), config, { append: true });
    await runtime.start();
    assert.match(await check(), /^ok +NVIDIA +RuntimeClass nvidia$/m);
    await withCluster(cri, async (cluster) => {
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
