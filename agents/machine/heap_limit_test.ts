/** Tests of the heap limit, in processes with different V8 flags. */
import assert from "node:assert/strict";

Deno.test("the limit of the heap excludes the young generation, whatever its size", async () => {
  const module = import.meta.resolve("./memory_limit.ts");
  const program = `console.log(String((await import("${module}")).readHeapLimit() / 2 ** 20))`;
  for (const young of [8, 32]) {
    const flags = `--v8-flags=--max-old-space-size=160,--max-semi-space-size=${young}`;
    const args = ["eval", "--no-config", flags, program];
    const { stdout } = await new Deno.Command(Deno.execPath(), { args }).output();
    assert.equal(new TextDecoder().decode(stdout), "160\n");
  }
});
