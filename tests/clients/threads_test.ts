/** Tests of servers that divide their work among threads, as on a machine with eight cores. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePort } from "../free_port.ts";
import { balsaBy, HOLLOW, makeDataDir, run, type StartWay } from "../system/cluster.ts";
import { connect, MemberProcess, withDirectory } from "../system/store/member_process.ts";
import { checkStop, requireTool, systemTest } from "../system/tools.ts";
import { workerCount } from "../child_processes.ts";

const withCores = (cores: string, task = "balsa"): StartWay => ({
  command: [Deno.execPath(), "task", "--quiet", task],
  env: { BALSA_CORES: cores },
});

systemTest(
  "a store member serves etcdctl on a socket thread",
  ["etcdctl-3.5"],
  () =>
    withDirectory(async (directory) => {
      const member = await new MemberProcess({
        kind: "balsa",
        dataDir: join(directory, "data"),
        clientPort: freePort(),
        peerPort: freePort(),
        inside: ["env", "BALSA_CORES=4"],
      }).healthy();
      const first = await connect(member.url);
      try {
        const etcdctl = (args: string[], stdin?: string) =>
          run(requireTool("etcdctl-3.5"), ["--endpoints", member.url, ...args], { stdin });
        const value = "v".repeat(1_000_000);
        assert.equal((await etcdctl(["put", "k"], value)).stdout, "OK\n");
        assert.equal((await etcdctl(["get", "k", "--print-value-only"])).stdout, `${value}\n`);
        assert.equal(workerCount(member.pid), 1);
      } finally {
        await first.close();
        await checkStop(member);
      }
    }),
);

systemTest("an invalid BALSA_CORES stops the start with an explanation", [], async () => {
  const dataDir = await makeDataDir();
  const up = ["up", "--data-dir", dataDir, "--port", "0", ...HOLLOW];
  const results = [
    await balsaBy(withCores("many"), [], up),
    await balsaBy(withCores("many", "store"), [], ["--data-dir", dataDir]),
  ];
  await Deno.remove(dataDir, { recursive: true });
  for (const { code, stderr } of results) {
    assert.equal(code, 1);
    assert.match(stderr, /BALSA_CORES is "many": set it to a whole number/);
    assert.doesNotMatch(stderr, /\n\s+at /);
  }
});
