/** Tests of the ways in which errors of the operating system arrive. */
import assert from "node:assert/strict";
import { isSystemError } from "./system_error.ts";

Deno.test("a full disk is found by its code, in a cause, and in the output of a program", () => {
  const coded = Object.assign(new Error("write"), { code: "ENOSPC" });
  const wrapped = new Error("writing the log failed", { cause: coded });
  for (const error of [coded, wrapped, new Error("tar: a: No space left on device")]) {
    assert(isSystemError(error, "ENOSPC"), error.message);
    assert(!isSystemError(error, "EMFILE"), error.message);
  }
  assert(!isSystemError(new Error("Read-only file system (os error 30)"), "ESRCH"));
});
