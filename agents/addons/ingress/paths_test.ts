import assert from "node:assert/strict";
import fc from "fast-check";
import { encodePath, normalizePath, rewritePath } from "./paths.ts";

const PATHS: readonly (readonly [sent: string, read: string | null])[] = [
  ["/", "/"],
  ["/a/b", "/a/b"],
  ["/a//b/", "/a/b/"],
  ["/a/./b/../c", "/a/c"],
  ["/a/%2e%2E/b", "/b"],
  ["/a%2fb", "/a/b"],
  ["/a/..", "/"],
  ["/a/b/..", "/a/"],
  ["/..", null],
  ["/%2e%2e/a", null],
  ["/%zz", null],
  ["/%00", null],
  ["/.well-known/x", "/.well-known/x"],
  ["*", "/"],
  ["a", null],
];

Deno.test("paths are normalised as backends do", () => {
  for (const [sent, read] of PATHS) assert.equal(normalizePath(sent), read, sent);
});

Deno.test("a normalised path is unchanged after encoding and normalising it again", () => {
  const part = fc.constantFrom("/", ".", "..", "a", "%2e", "%2f", "%25", "%41", "é", " ", "%");
  fc.assert(
    fc.property(fc.array(part, { maxLength: 12 }), (parts) => {
      const read = normalizePath(`/${parts.join("")}`);
      if (read === null) return;
      assert.equal(normalizePath(encodePath(read)), read);
      assert.doesNotMatch(read, /\/\.\.?(\/|$)|\/\//);
    }),
    { numRuns: 3_000 },
  );
});

Deno.test("a prefix is replaced only as whole path elements", () => {
  const cases: readonly (readonly [string, string, string, string])[] = [
    ["/foo", "/xyz", "/foo/bar", "/xyz/bar"],
    ["/foo", "/xyz/", "/foo/bar", "/xyz/bar"],
    ["/foo/", "/xyz", "/foo/bar", "/xyz/bar"],
    ["/foo", "/", "/foo", "/"],
    ["/foo", "/", "/foo/bar", "/bar"],
    ["/foo", "", "/foo/b c", "/b%20c"],
    ["/foo", "/xyz", "/foo/", "/xyz/"],
    ["/", "/v2", "/a", "/v2/a"],
  ];
  for (const [prefix, replacement, path, expected] of cases) {
    const rewrite = { kind: "prefix", path: replacement } as const;
    assert.equal(rewritePath(rewrite, path, [prefix]), expected, `${path}: ${prefix}`);
  }
});
