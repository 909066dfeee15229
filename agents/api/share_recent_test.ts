import assert from "node:assert/strict";
import fc from "fast-check";
import { forgetRecent, shareRecent } from "./share_recent.ts";

function podOf(name: string) {
  const conditions = [{ type: "Ready", status: "True" }];
  return { metadata: { name, labels: { app: "a" } }, status: { conditions, podIP: name } };
}

Deno.test("shareRecent: objects share their equal values, until these are forgotten", () => {
  const pods = ["a", "b", "c"].map(podOf);
  shareRecent(pods[0]);
  shareRecent(pods[1]);
  forgetRecent();
  shareRecent(pods[2]);
  assert(pods[0].status.conditions === pods[1].status.conditions);
  assert(pods[0].metadata.labels === pods[1].metadata.labels);
  assert(pods[0].status.conditions !== pods[2].status.conditions);
  assert(Object.isFrozen(pods[1].status) && Object.isExtensible(pods[1].metadata));
});

Deno.test("shareRecent: the JSON of an object stays the same, also the order of its keys", () => {
  // Few different names and values make equal hashes and nearly equal trees frequent.
  const { tree } = fc.letrec((tie) => ({
    tree: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(
        null,
        false,
        true,
        0,
        1,
        0.5,
        "",
        "0",
        `a${"x".repeat(20)}`,
        `b${"x".repeat(20)}`,
      ),
      fc.array(tie("tree"), { maxLength: 2 }),
      fc.dictionary(fc.constantFrom("a", "b", "0", "length", "__proto__"), tie("tree")),
    ),
  }));
  fc.assert(
    fc.property(tree, tree, (spec, extra) => {
      const text = JSON.stringify({ metadata: { extra }, spec });
      const draft = JSON.parse(text);
      shareRecent(draft);
      assert.equal(JSON.stringify(draft), text);
    }),
    { numRuns: 5_000 },
  );
});
