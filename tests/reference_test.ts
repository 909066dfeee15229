/** Tests that the manual lists Balsa's own annotations and labels. */
import assert from "node:assert/strict";
import { readPages } from "./markdown.ts";
import { readSourceTree } from "./source_tree.ts";

/** Excludes API versions, such as that of an owner reference. */
const NAME = /\bbalsa\.dev\/(?!v\d)[a-z][a-z\d-]*/g;

function namesIn(text: string): string[] {
  return [...new Set(text.match(NAME))].sort();
}

Deno.test("the reference has exactly the product's names below balsa.dev", () => {
  const product = readSourceTree().filter(({ path }) =>
    /^(agents|scheduler|store)\//.test(path) && !/_test\.tsx?$/.test(path)
  );
  const used = namesIn(product.map(({ text }) => text).join("\n"));
  assert(used.includes("balsa.dev/duration"));
  assert.deepEqual(namesIn(readPages().get("agents/docs/reference.md")!), used);
});
