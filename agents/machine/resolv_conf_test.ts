/** Tests of the choice of a resolv.conf. */
import assert from "node:assert/strict";
import { findResolvConf, followResolvConf } from "./resolv_conf.ts";

Deno.test("the servers behind systemd-resolved replace its stub, and no other server", async () => {
  const directory = await Deno.makeTempDir({ prefix: "balsa-resolv-" });
  const paths = [`${directory}/own`, `${directory}/behind`];
  const [own, behind] = paths;
  try {
    await Deno.writeTextFile(own, "# nameserver 10.0.0.1\r\nnameserver 127.0.0.53\r\n");
    assert.equal(findResolvConf(paths), own);
    await Deno.writeTextFile(behind, "nameserver 192.0.2.1\n");
    assert.equal(await followResolvConf(paths)(), "nameserver 192.0.2.1\n");
    await Deno.writeTextFile(own, "nameserver ::1\r\n");
    assert.equal(findResolvConf(paths), behind);
    await Deno.writeTextFile(own, "nameserver ::1\n  nameserver\t192.0.2.2\n");
    assert.equal(findResolvConf(paths), own);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});
