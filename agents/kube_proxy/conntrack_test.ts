/** Tests of the kernel settings that the proxy changes, with a program that records its calls. */
import assert from "node:assert/strict";
import { conntrackTable } from "./conntrack.ts";

Deno.test("TCP settings and the limit of the table are only raised", async () => {
  const file = await Deno.makeTempFile();
  try {
    // Every setting has the value 60.
    const table = conntrackTable(["sh", "-c", 'echo "$@" >> "$0"; echo 60; echo 60', file]);
    await table.usage();
    await conntrackTable(["sh", "-c", 'echo "$@" >> "$0"; echo 60', file]).protectTcp();
    for (const limit of [7_680, 262_144]) {
      await conntrackTable(["sh", "-c", `echo "$@" >> "$0"; echo ${limit}`, file]).raiseLimit!();
    }
    assert.deepEqual((await Deno.readTextFile(file)).match(/(?<=-qw ).*/g), [
      "net.netfilter.nf_conntrack_tcp_timeout_close_wait=3600",
      "net.netfilter.nf_conntrack_max=131072",
    ]);
  } finally {
    await Deno.remove(file);
  }
});
