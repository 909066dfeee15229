/** Tests of system programs: their input and output, and the error for a missing one. */
import assert from "node:assert/strict";
import { mustRun, runProgram } from "./program.ts";

Deno.test("runProgram passes standard input, and returns output and exit code", async () => {
  const text = "x".repeat(1 << 20);
  const { stdout, success } = await runProgram(["cat"], text);
  assert.equal(success, true);
  assert.equal(stdout, text);
  const failed = await runProgram(["sh", "-c", "echo no >&2; exit 3"], text);
  assert.deepEqual(failed, { success: false, code: 3, stdout: "", stderr: "no" });
  assert.equal(await mustRun(["cat"], "yes\n"), "yes");
  await assert.rejects(mustRun(["sh", "-c", "echo no >&2; exit 3"]), { message: "no" });
  await assert.rejects(mustRun(["sh", "-c", "exit 3"]), { message: "sh exited with code 3" });
});

Deno.test("the error for a missing program names its package, for a forbidden one the flag", async () => {
  const module = JSON.stringify(new URL("program.ts", import.meta.url).href);
  const script = `import { runProgram } from ${module};
    const messageOf = (program) => runProgram([program]).catch(({ message }) => message);
    console.log(JSON.stringify([await messageOf("wg"), await messageOf(Deno.execPath())]));`;
  const file = await Deno.makeTempFile({ suffix: ".js" });
  try {
    await Deno.writeTextFile(file, script);
    const args = ["run", "--quiet", "--no-config", "--no-check", "--no-prompt", "--allow-read"];
    const { stdout } = await new Deno.Command(Deno.execPath(), {
      args: [...args, "--allow-env", "--allow-run=wg", file],
      env: { PATH: "/nowhere" },
    }).output();
    assert.deepEqual(JSON.parse(new TextDecoder().decode(stdout)), [
      "no wg program: install the package wireguard-tools",
      `this process can't run ${Deno.execPath()}: give Deno the permission --allow-run`,
    ]);
  } finally {
    await Deno.remove(file);
  }
});

Deno.test("a program that exceeds its time is named with the limit", async () => {
  const message = "sleep did not finish within 0.05 s";
  await assert.rejects(mustRun(["timeout", "0.05", "sleep", "60"]), { message });
});
