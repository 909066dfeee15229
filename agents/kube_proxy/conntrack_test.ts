/** Tests of the kernel settings that the proxy changes, with a program that records its calls. */
import assert from "node:assert/strict";
import { conntrackTable } from "./conntrack.ts";

Deno.test("TCP settings are only raised, and nf_conntrack_max is never written", async () => {
  const file = await Deno.makeTempFile();
  try {
    // Every setting has the value 60.
    const table = conntrackTable(["sh", "-c", 'echo "$@" >> "$0"; echo 60; echo 60', file]);
    await table.usage();
    await conntrackTable(["sh", "-c", 'echo "$@" >> "$0"; echo 60', file]).protectTcp();
    assert.deepEqual((await Deno.readTextFile(file)).match(/(?<=-qw ).*/g), [
      "net.netfilter.nf_conntrack_tcp_timeout_close_wait=3600",
    ]);
  } finally {
    await Deno.remove(file);
  }
});
