/** Tests that a benchmark returns to the flags with which `balsa` starts V8. */
import assert from "node:assert/strict";
import { USUAL_OPTIMISATION, USUAL_YOUNG_GENERATION } from "./v8_flags.ts";

Deno.test("the usual flags are those of the launcher", () => {
  const launcher = Deno.readTextFileSync(new URL("../../package/balsa", import.meta.url));
  const flags = /--v8-flags=(\S+)/.exec(launcher)![1].split(",");
  for (const flag of [USUAL_OPTIMISATION, USUAL_YOUNG_GENERATION]) {
    assert(flags.includes(flag), flag);
  }
});
