/** Tests of the errors that count as a full disk. */
import assert from "node:assert/strict";
import { isDiskFull } from "./disk_full.ts";

Deno.test("a used-up quota counts as a full disk, although Deno gives it no code", () => {
  const quota = new Error("Disk quota exceeded (os error 122): open 'log/1.wal'");
  assert.equal(isDiskFull(quota), true);
  assert.equal(isDiskFull(new Error("syncing log/1.wal failed", { cause: quota })), false);
  assert.equal(isDiskFull(new Error("Input/output error (os error 5)")), false);
});
