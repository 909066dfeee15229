/** Tests of the networks of container runtimes that run on this machine at the same time. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { run } from "../system/cluster.ts";
import { requireTool, systemTest } from "../system/tools.ts";
import { bridgeOf, removeDirectory, writeNetwork } from "../system/runtime/directory.ts";

systemTest(
  "pods of two runtimes on this machine have different subnets",
  ["root", "ip"],
  async () => {
    const directories = [await Deno.makeTempDir(), await Deno.makeTempDir()];
    const bridges: (string | null)[] = [];
    const subnets = new Set<string>();
    try {
      for (const directory of directories) {
        await Deno.mkdir(join(directory, "cni"));
        await writeNetwork(directory, false);
        bridges.push(await bridgeOf(directory));
        const text = await Deno.readTextFile(join(directory, "cni/10-net.conflist"));
        subnets.add(/"subnet":"([^"]+)"/.exec(text)![1]);
      }
      assert.equal(subnets.size, 2);
    } finally {
      for (const directory of directories) await removeDirectory(directory);
    }
    const { stdout } = await run(requireTool("ip"), ["-brief", "link"]);
    const names = stdout.split("\n").map((line) => line.split(/[ @]/)[0]);
    assert.deepEqual(bridges.filter((name) => name === null || names.includes(name)), []);
  },
);
