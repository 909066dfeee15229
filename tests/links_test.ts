/** Tests that all links of the documentation resolve, and that the README reaches every page. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { anchorsOf, linksOf, readPages } from "./markdown.ts";
import { projectRoot } from "./source_tree.ts";

type Pages = ReadonlyMap<string, string>;

function resolve(page: string, link: string): { path: string; anchor?: string } {
  const [file, anchor] = link.split("#");
  return { path: file === "" ? page : join(dirname(page), file), anchor };
}

function brokenLinks(pages: Pages): string[] {
  return [...pages].flatMap(([page, text]) =>
    linksOf(text).filter((link) => {
      const { path, anchor } = resolve(page, link);
      if (anchor !== undefined) return !anchorsOf(pages.get(path) ?? "").has(anchor);
      return !pages.has(path) && !existsSync(join(projectRoot(), path));
    }).map((link) => `${page}: ${link}`)
  );
}

function unreachablePages(pages: Pages): string[] {
  const reached = new Set(["README.md"]);
  for (const page of reached) {
    for (const link of linksOf(pages.get(page) ?? "")) reached.add(resolve(page, link).path);
  }
  return [...pages.keys()].filter((page) => !reached.has(page));
}

Deno.test("every link and anchor resolves", () => {
  assert.deepEqual(brokenLinks(readPages()), []);
});

Deno.test("every page is reachable from the README", () => {
  assert.deepEqual(unreachablePages(readPages()), [], "link them in agents/docs/README.md");
});

Deno.test("the checks find missing files, missing anchors and unlinked pages", () => {
  const pages = new Map([
    ["README.md", "[`a`](x/a.md#the-stores-kv-1) [b](x/b.md) `[c](c.md)` [d](https://d.example)"],
    ["x/a.md", "# The store's `kv`\n## The store's `kv`\n```sh\n# code\n```\n[e](#code)"],
    ["x/unlinked.md", "[f](../README.md)"],
  ]);
  assert.deepEqual(brokenLinks(pages), ["README.md: x/b.md", "x/a.md: #code"]);
  assert.deepEqual(unreachablePages(pages), ["x/unlinked.md"]);
});
