/** Tests of waiting for the child of a process. */
import assert from "node:assert/strict";
import { childOf } from "./child_processes.ts";
import { untilPasses } from "./until.ts";

Deno.test("childOf waits for a child that starts later", async () => {
  const args = ["-c", "read line; sh -c 'echo $$; read line'; true"];
  const shell = new Deno.Command("sh", { args, stdin: "piped", stdout: "piped" }).spawn();
  const child = childOf(shell.pid);
  const input = shell.stdin.getWriter();
  await input.write(new TextEncoder().encode("\n"));
  const pid = await child;
  await input.close();
  assert.equal(pid, Number(new TextDecoder().decode((await shell.output()).stdout)));
});

Deno.test("untilPasses returns the first result, or rejects with the last error", async () => {
  let calls = 0;
  assert.equal(await untilPasses(() => ++calls < 3 ? assert.fail("early") : calls, 0), 3);
  const error = await untilPasses(() => assert.fail(`call ${++calls}`), 0, 5).catch(String);
  assert.match(error, new RegExp(`call ${calls}$`));
});
