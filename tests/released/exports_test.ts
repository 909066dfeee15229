/**
 * Compatibility test: each name that a release exported is still exported by the same file.
 * `exports.json` has the names of all releases. After a rename, keep the old name as an alias.
 */
import assert from "node:assert/strict";
import { LIBRARIES } from "../../agents/package/libraries.ts";
import manifest from "../../package.json" with { type: "json" };
import released from "./exports.json" with { type: "json" };

/** The types of a formatted module. The type check ensures that its re-exported names exist. */
function exportedTypes(module: URL): string[] {
  const text = Deno.readTextFileSync(module);
  const matches = (pattern: RegExp) => Array.from(text.matchAll(pattern), ([, found]) => found);
  return [
    ...matches(/^export (?:type|interface|(?:abstract )?class|enum) (\w+)/gm),
    ...matches(/^export (?:type )?\{([^}]*)\}/gm)
      .flatMap((list) => list.split(",").map((entry) => entry.trim().split(/\s+/).at(-1)!)),
    ...matches(/^export (?:type )?\* from "(.+)"/gm)
      .flatMap((path) => exportedTypes(new URL(path, module))),
  ];
}

async function checkExports(
  path: string,
  { values, types }: { readonly values: readonly string[]; readonly types: readonly string[] },
): Promise<void> {
  const url = new URL(`../../${path}`, import.meta.url);
  const module = await import(url.href);
  const present = exportedTypes(url);
  assert.deepEqual(values.filter((name) => module[name] === undefined), [], "missing values");
  assert.deepEqual(types.filter((name) => !present.includes(name)), [], "missing types");
}

for (const [path, names] of Object.entries(released.modules)) {
  Deno.test(`${path} has the exports of all releases`, () => checkExports(path, names));
}

Deno.test("the package has the libraries of all releases, with their exports", async () => {
  const entries: Readonly<Record<string, Readonly<Record<string, string>>>> = Object(
    manifest.exports,
  );
  const sources: Readonly<Record<string, string>> = LIBRARIES;
  for (const [entry, path] of Object.entries(released.package)) {
    const name = entry.slice("./".length);
    await checkExports(sources[name], released.modules[path as keyof typeof released.modules]);
    assert.equal(entries[entry].types, `./dist/${name}.d.ts`);
    assert.equal(entries[entry].default, `./dist/${name}.js`);
  }
});
