/** Tests of the difference that the editor shows. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { changedParts, lineDiff, mergeChanges, mergePreferringOwn } from "./line_diff.ts";

const textOf = (lines: ReturnType<typeof lineDiff>, own: string) =>
  lines.filter(({ sign }) => sign !== (own === "-" ? "+" : "-")).map(({ text }) => text).join("\n");

Deno.test("a difference contains both texts, and no line twice that they share", () => {
  const text = fc.array(fc.constantFrom("a", "b", "c", ""), { maxLength: 8 })
    .map((lines) => lines.join("\n"));
  fc.assert(fc.property(text, text, (first, second) => {
    const lines = lineDiff(first, second);
    assert.equal(textOf(lines, "-"), first);
    assert.equal(textOf(lines, "+"), second);
  }));
  const signs = lineDiff("a\nb\nc\nd", "a\nx\nc\nd").map(({ sign }) => sign).join("");
  assert.equal(signs, " -+  ");
});

Deno.test("unchanged lines far from a change are left out", () => {
  const lines = "abcdefgh".split("");
  const parts = changedParts(
    lineDiff(lines.join("\n"), ["x", ...lines.slice(1, 7), "y"].join("\n")),
    1,
  );
  assert.deepEqual(parts.map((line) => line === null ? "…" : line.sign + line.text), [
    ...["-a", "+x", " b", "…", " g", "-h", "+y"],
  ]);
});

Deno.test("changes of two users are merged unless they change the same place", () => {
  const base = "version: 1\nspec:\n  replicas: 1\n  image: a\nstatus:\n  ready: 1";
  const own = base.replace("image: a", "image: b\n  port: 80");
  const others = base.replace("version: 1", "version: 2").replace("ready: 1", "ready: 0\n  new: 1");
  assert.equal(
    mergeChanges(base, own, others),
    "version: 2\nspec:\n  replicas: 1\n  image: b\n  port: 80\nstatus:\n  ready: 0\n  new: 1",
  );
  assert.equal(mergeChanges(base, own, base.replace("image: a", "image: c")), null);
  const text = fc.array(fc.constantFrom("a", "b", "c", ""), { maxLength: 8 })
    .map((lines) => lines.join("\n"));
  fc.assert(fc.property(text, text, (first, second) => {
    assert.equal(mergeChanges(first, second, first), second);
    assert.equal(mergeChanges(first, first, second), second);
  }));
});

Deno.test("in a conflict, the own lines are kept with the other changes and the new version", () => {
  const text = (version: number, uid: string, image: string, ready: number) =>
    `  resourceVersion: ${version}\n  uid: ${uid}\nspec:\n  image: ${image}\nstatus:\n  ready: ${ready}`;
  assert.equal(
    mergePreferringOwn(text(1, "u", "a", 0), text(1, "v", "b", 0), text(2, "u", "c", 1)),
    text(2, "v", "b", 1),
  );
});
