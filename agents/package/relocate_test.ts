/** Tests that the bundle can contain every module of the sources. */
import assert from "node:assert/strict";
import { readSourceTree } from "../../tests/source_tree.ts";
import { isShippedSource } from "./files.ts";
import { relocate } from "./relocate.ts";

Deno.test("workers and deferred modules become entry points, and data stays in the sources", () => {
  const { entries, text } = relocate(
    "agents/a/b.ts",
    [
      'import defer * as c from "../c.ts";',
      'new Worker(new URL("./d_worker.ts", import.meta.url));',
      'new URL("./data.py", import.meta.url);',
      "if (import.meta.main) run();",
    ].join("\n"),
    false,
  );
  assert.deepEqual(entries, ["agents/a/d_worker.ts", "agents/c.ts"]);
  const [deferred, ...others] = text.split("\n");
  assert.match(deferred, /^let c = new Proxy\(.*"\.\/agents\.c\.js"/);
  assert.deepEqual(others, [
    'new Worker(new URL("./agents.a.d_worker.js", import.meta.url));',
    'new URL("./data.py", new URL("../../agents/a/b.ts", import.meta.url).href);',
    "if (false) run();",
  ]);
  assert.throws(
    () => relocate("a.ts", 'import defer * as z from "zod";', false),
    /defer a package/,
  );
});

Deno.test("each worker and deferred import of the sources has a form that is rewritten", () => {
  const files = readSourceTree()
    .filter(({ path }) => isShippedSource(path) && !/^agents\/(package|addons\/ui)\//.test(path));
  const missed = files.filter(({ path, text: source }) => {
    const { text } = relocate(path, source, false);
    const count = (pattern: RegExp) => text.match(pattern)?.length ?? 0;
    return /^import defer/m.test(text) || count(/new Worker\(/g) > count(/worker\.js"/g);
  });
  assert.deepEqual(missed.map(({ path }) => path), []);
});
