/** Tests of the comparison of versions. */
import assert from "node:assert/strict";
import { denoProblem, isAtLeast } from "./platform.ts";

Deno.test("versions are compared by their numbers", () => {
  for (const version of ["5.13", "5.13.0-rc1", "5.100.2", "6.1.0-18-amd64", "10"]) {
    assert.ok(isAtLeast(version, "5.13"), version);
  }
  for (const version of ["5.4.0", "4.19.300", "5", ""]) {
    assert.ok(!isAtLeast(version, "5.13"), version);
  }
});

Deno.test("a Deno that can't parse the sources is named, with the oldest one that can", () => {
  assert.match(denoProblem("2.7.14") ?? "", /^Deno 2\.7\.14 is too old: install 2\.8 or later/);
  assert.equal(denoProblem("2.8.3"), null);
  assert.equal(denoProblem(Deno.version.deno), null);
});
