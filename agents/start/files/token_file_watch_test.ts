/** Tests of reloading the static token file. */
import assert from "node:assert/strict";
import { until } from "../../../tests/until.ts";
import { watchTokenFile } from "./token_file_watch.ts";
import { writeComplete } from "../../../tests/support/complete_file.ts";

const writtenBefore = (seconds: number) => (path: string, text: string): void => {
  const time = new Date(Date.now() - 1000 * seconds);
  Deno.writeTextFileSync(path, text);
  Deno.utimeSync(path, time, time);
};

Deno.test("tokens are added and removed with the file, and kept while it is invalid", async () => {
  const path = await Deno.makeTempFile();
  const said: string[] = [];
  await Deno.writeTextFile(path, "one,ann,1\n");
  let check = () => {};
  const watch = await watchTokenFile(path, {
    every: (_millis, callback) => (check = callback, () => {}),
    log: (_level, message, fields) => said.push(message + JSON.stringify(fields)),
  });
  const names = () => watch.tokens().map(({ user }) => user.name);
  const after = async (text: string | null, write = writeComplete) => {
    if (text === null) await Deno.remove(path);
    else write(path, text);
    const lines = said.length;
    // No further check starts after the line: it could read the next text before `lines` is set.
    await until(() => said.length > lines || (check(), false));
    return names();
  };
  assert.deepEqual(names(), ["ann"]);
  assert.equal(watch.tokens(), watch.tokens());
  assert.deepEqual(await after("one,ann,1\ntwo,bob,2\n"), ["ann", "bob"]);
  assert.deepEqual(await after("sesame"), ["ann", "bob"]);
  assert.deepEqual(await after("two,bob,2\n"), ["bob"]);
  assert.deepEqual(await after("", writtenBefore(20)), ["bob"]);
  assert.deepEqual(await after(null), ["bob"]);
  assert.match(said.join("\n"), /line 1 is not token.*the file is empty.*no such file/s);
  const timer = setTimeout(() => Deno.writeTextFileSync(path, "one,ann,1\ntwo,bob,2\n"), 300);
  assert.deepEqual(
    await after("one,an", Deno.writeTextFileSync),
    ["ann", "bob"],
    "a line that is written in two parts",
  );
  clearTimeout(timer);
  assert.equal(said.filter((line) => line.startsWith("failed to reload")).length, 3);
  assert.deepEqual(await after("# nobody\n"), []);
  assert.deepEqual(await after("two,bob,2\n"), ["bob"]);
  assert.deepEqual(await after("", writtenBefore(61)), [], "its last line was deleted");
  assert(!said.join().includes("sesame"));
  watch.stop();
});

Deno.test("a malformed file prevents the start", async () => {
  const path = await Deno.makeTempFile();
  await Deno.writeTextFile(path, "sesame");
  const ports = { every: () => () => {}, log: () => {} };
  await assert.rejects(() => watchTokenFile(path, ports), /line 1 is not token,user,uid/);
  await Deno.remove(path);
  await assert.rejects(() => watchTokenFile(path, ports), /no such file/);
});
