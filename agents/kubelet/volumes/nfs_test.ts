/** Tests of the arguments with which NFS exports are mounted. */
import assert from "node:assert/strict";
import { mountArguments } from "./nfs.ts";

Deno.test("an NFS server can be a name or an address, and IPv6 gets brackets", () => {
  const sources = ["nas.lan", "192.0.2.1", "2001:db8::1", "[2001:db8::1]"]
    .map((server) => mountArguments({ server, path: "/a b" }).join(" "));
  assert.deepEqual(sources, [
    "-t nfs nas.lan:/a b",
    "-t nfs 192.0.2.1:/a b",
    "-t nfs [2001:db8::1]:/a b",
    "-t nfs [2001:db8::1]:/a b",
  ]);
});

Deno.test("an NFS server that looks like an option or a path is rejected", () => {
  for (const server of ["-osuid", "/dev/sda1", "a,b", "nas:/other", "LABEL=root", ""]) {
    assert.throws(() => mountArguments({ server, path: "/" }), /neither a host name/, server);
  }
});

Deno.test("readOnly of an NFS volume overrides the mount option rw", () => {
  const words = mountArguments({ server: "s", path: "/", readOnly: true }, ["rw", " nfsvers=4.1"]);
  assert.deepEqual(words, ["-t", "nfs", "-o", "rw,nfsvers=4.1,ro", "s:/"]);
});
