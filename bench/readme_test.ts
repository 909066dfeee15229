/** Tests that the published figures are those of the results. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { projectRoot } from "../tests/source_tree.ts";
import { PAGES, tables } from "./readme.ts";

// The formatter aligns columns, sets tables apart and breaks lines.
const squeeze = (text: string) => text.replace(/[\s-]+/g, " ");

Deno.test("every table in the documentation matches bench/results", () => {
  for (const page of PAGES) {
    const text = Deno.readTextFileSync(join(projectRoot(), page));
    assert.equal(squeeze(tables(text)), squeeze(text), "run: deno run -A bench/readme.ts");
  }
});
