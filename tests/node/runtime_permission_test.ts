/** Tests of the error for a user without access to the container runtime's socket. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePort } from "../free_port.ts";
import { balsaInside, makeDataDir, startCluster } from "../system/cluster.ts";
import { systemTest } from "../system/tools.ts";

/** Without these capabilities, permissions of files count for root too. */
const ORDINARY = ["setpriv", "--bounding-set", "-dac_override,-dac_read_search"];
const NOBODY = 65_534;
/** Runs a command where containerd's usual socket is the one given. */
const AT_USUAL_SOCKET = "mount -t tmpfs none /run && mkdir /run/containerd && " +
  'ln -s "$0" /run/containerd/containerd.sock && exec "$@"';

systemTest("balsa up reports a container runtime that only root can use", ["root"], async () => {
  const dataDir = await makeDataDir();
  const path = join(dataDir, "runtime.sock");
  const listener = Deno.listen({ transport: "unix", path });
  await Deno.chmod(path, 0o660);
  await Deno.chown(path, NOBODY, NOBODY);
  try {
    const refused = await balsaInside(
      ORDINARY,
      "up",
      "--data-dir",
      dataDir,
      "--cri",
      `unix://${path}`,
    );
    assert.equal(refused.code, 1);
    assert.match(refused.stderr, /permission denied for .*runtime\.sock.*sudo/s);

    const inside = ["unshare", "-m", "sh", "-c", AT_USUAL_SOCKET, path, ...ORDINARY];
    const cluster = await startCluster({ dataDir, port: freePort(), inside });
    assert.equal(await cluster.stop(), 0);
    await cluster.shows(/permission denied for .*containerd\.sock \(try sudo\).*simulated/);
  } finally {
    listener.close();
    await Deno.remove(dataDir, { recursive: true });
  }
});
