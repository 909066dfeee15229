/** Tests of the bundle's loader, with a small bundle that runs in processes of its own. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { copy, filesIn, temporaryDirectory, write } from "../files.ts";
import { readCache, writeCache } from "./cache_file.ts";
import { asAnotherUser } from "../../../tests/fakes/another_user.ts";
import { REQUIRE } from "./module_script.ts";

const BUNDLE = {
  "program.js": `import {
  count as next,
  unit
} from "./shared.js";
import { basename } from "node:path";
import * as os from "node:os";
const { later } = await import("./later.js");
console.log(next(), later(), ${REQUIRE}("./shared.js").count(), unit, typeof os.EOL);
console.log(basename(import.meta.dirname), new Error().stack.split("\\n")[1].split(/[/:]/).slice(-3, -1).join(":"));
Deno.exit(Number(Deno.args[1] ?? 0));
`,
  "shared.js": `var calls = 0;
var count2 = () => ++calls;
var unit = /^µs$/.test("\\u00b5s") && "µs";
export {
  count2 as count,
  unit
};
`,
  "later.js": `import {
  count
} from "./shared.js";
var later = () => count();
export {
  later
};
`,
};
const OUTPUT = "1 2 3 µs string\nbundle program.js:9\n";

function makeBundle() {
  const { path, [Symbol.dispose]: dispose } = temporaryDirectory();
  const at = (name: string) => join(path, "bundle", name);
  for (const name of filesIn(import.meta.dirname!)) {
    copy(join(import.meta.dirname!, name), at(name));
  }
  for (const [name, text] of Object.entries(BUNDLE)) write(at(name), text);
  const start = 'import { runProgram } from "./loader.ts";\n' +
    'await runProgram("./program.js", Deno.env.get("BUILD"));\n';
  write(at("start.js"), start);
  const cache = join(path, "deno/balsa", at("program.js"), "up");
  const run = (BUILD = "1", ...args: string[]) => {
    const { stdout, stderr } = new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", "--no-config", at("start.js"), "up", ...args],
      env: { BUILD, DENO_DIR: join(path, "deno") },
    }).outputSync();
    return new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  };
  return { at, cache, path, run, [Symbol.dispose]: dispose };
}

Deno.test("each module runs once, and the second start reads only the cache", () => {
  using bundle = makeBundle();
  assert.equal(bundle.run(), OUTPUT);
  const { ino, mode } = Deno.statSync(bundle.cache);
  assert.equal(mode! & 0o777, 0o600);
  for (const name of Object.keys(BUNDLE)) Deno.removeSync(bundle.at(name));
  assert.equal(bundle.run(), OUTPUT);
  assert.equal(Deno.statSync(bundle.cache).ino, ino, "V8 rejected the code");
});

Deno.test("the cache of another build, or a damaged one, is replaced", () => {
  using bundle = makeBundle();
  bundle.run();
  write(bundle.at("shared.js"), BUNDLE["shared.js"].replace("= 0", "= 4"));
  assert.match(bundle.run("2"), /^5 6 7 /);
  // The size of compiled code differs between runs.
  for (const shorten of [(size: number) => size - 1, () => 2]) {
    const { ino, size } = Deno.statSync(bundle.cache);
    Deno.truncateSync(bundle.cache, shorten(size));
    assert.match(bundle.run("2"), /^5 6 7 /);
    assert.notEqual(Deno.statSync(bundle.cache).ino, ino);
  }
  const zeroed = Deno.readFileSync(bundle.cache).fill(0, 300, -10);
  Deno.writeFileSync(bundle.cache, zeroed);
  assert.match(bundle.run("2"), /^5 6 7 /);
  assert.notDeepEqual(Deno.readFileSync(bundle.cache), zeroed);
});

Deno.test("a command that fails writes no cache, and one that can't write it still runs", () => {
  using bundle = makeBundle();
  assert.equal(bundle.run("1", "1"), OUTPUT);
  assert.throws(() => Deno.statSync(bundle.cache), Deno.errors.NotFound);
  write(join(bundle.path, "deno/balsa"), "not a directory");
  assert.equal(bundle.run(), OUTPUT);
});

Deno.test("a cache that another user can change is ignored", () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, "up");
  const script = { text: Uint8Array.of(1), code: Uint8Array.of(2) };
  writeCache(path, "1", { isSettled: true, scripts: new Map([["a", script]]) });
  for (const [mode, size] of [[0o620, 0], [0o602, 0], [0o600, 1]]) {
    Deno.chmodSync(path, mode);
    assert.equal(readCache(path, "1").scripts.size, size);
  }
  using _ = asAnotherUser();
  assert.equal(readCache(path, "1").scripts.size, 0);
});
