/** Tests of the comparison of versions. */
import assert from "node:assert/strict";
import { denoProblem, isAtLeast } from "./version.ts";

Deno.test("versions are compared by their numbers", () => {
  for (const version of ["5.13", "5.13.0-rc1", "5.100.2", "6.1.0-18-amd64", "10"]) {
    assert.ok(isAtLeast(version, "5.13"), version);
  }
  for (const version of ["5.4.0", "4.19.300", "5", ""]) {
    assert.ok(!isAtLeast(version, "5.13"), version);
  }
});

Deno.test("an older Deno is rejected, with the command that starts the pinned one", () => {
  for (const version of ["2.7.14", "2.9.6", "2.9.10"]) {
    const advice = "install 2.9.11 or later, or run npx -y deno@2.9.11 task up";
    assert.equal(denoProblem(version, "up"), `Deno ${version} is too old: ${advice}`);
  }
  assert.equal(denoProblem("2.10.0", "up"), null);
  assert.equal(denoProblem(Deno.version.deno, "up"), null);
});
