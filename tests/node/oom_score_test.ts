/** Tests of the OOM score of a server's process. */
import assert from "node:assert/strict";
import { freePort } from "../free_port.ts";
import { makeDataDir, startBalsa } from "../system/cluster.ts";
import { systemTest } from "../system/tools.ts";

systemTest("a server sets its OOM score, and warns if the kernel denies it", ["root"], async () => {
  const dataDir = await makeDataDir();
  const ports = ["--port", "--peer-port", "--etcd-port"].flatMap((name) => [name, `${freePort()}`]);
  const args = ["server", "--data-dir", dataDir, "--bind-address", "127.0.0.1", ...ports];
  const observe = async (flags: readonly string[], inside: readonly string[]) => {
    const server = await startBalsa([...args, ...flags], inside);
    const score = Number(await Deno.readTextFile(`/proc/${server.pid}/oom_score_adj`));
    assert.equal(await server.stop(), 0);
    return { score, printed: server.printed() };
  };
  try {
    const allowed = await observe(["--oom-score-adj", "17"], []);
    assert.equal(allowed.score, 17);
    assert.doesNotMatch(allowed.printed, /oom-score-adj/);
    const denied = await observe([], ["setpriv", "--bounding-set", "-sys_resource"]);
    assert.match(denied.printed, /warn +can't set --oom-score-adj -999, .*CAP_SYS_RESOURCE/);
  } finally {
    await Deno.remove(dataDir, { recursive: true });
  }
});
