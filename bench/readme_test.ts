/** Tests that the published figures are those of the results. */
import assert from "node:assert/strict";
import { PUBLISHED } from "./publish/published.ts";
import { generateFiles, readResults, RESULTS } from "./readme.ts";

// The formatter aligns columns, sets tables apart and breaks lines.
const squeeze = (text: string) => text.replace(/[\s-]+/g, " ");

Deno.test("the READMEs and the chart match bench/results", () => {
  for (const [path, text] of generateFiles()) {
    const found = Deno.readTextFileSync(path);
    assert.equal(squeeze(found), squeeze(text), "run: deno run -A bench/readme.ts");
  }
});

Deno.test("bench/results has only what the two measuring commands write", () => {
  const expected = [...PUBLISHED.map(({ id }) => id), "schedulers"];
  assert.deepEqual([...readResults(RESULTS).keys()].sort(), expected.sort());
});

Deno.test("all results of deno task bench --write are from one commit", () => {
  const results = readResults(RESULTS);
  const commits = new Set(PUBLISHED.map(({ id }) => results.get(id)!.commit));
  assert.equal(commits.size, 1, `measure again; the results are from ${[...commits].join(", ")}`);
});
