/** `golden/exports.txt` has the exports of the libraries. One that is removed needs a changelog entry. */
import assert from "node:assert/strict";
import { LIBRARIES } from "../agents/package/libraries.ts";
import manifest from "../package.json" with { type: "json" };

const GOLDEN = new URL("golden/exports.txt", import.meta.url);

/** The types of a formatted module. The type check ensures that its re-exported names exist. */
function exportedTypes(module: URL): string[] {
  const text = Deno.readTextFileSync(module);
  const matches = (pattern: RegExp) => Array.from(text.matchAll(pattern), ([, found]) => found);
  return [
    ...matches(/^export (?:type|interface|(?:abstract )?class|enum) (\w+)/gm),
    ...matches(/^export (?:type )?\{([^}]*)\}/gm)
      .flatMap((list) => list.match(/\w+(?=\s*(,|$))/g) ?? []),
    ...matches(/^export (?:type )?\* from "(.+)"/gm)
      .flatMap((path) => exportedTypes(new URL(path, module))),
  ];
}

Deno.test("the libraries export the names of the golden file", async () => {
  let text = "";
  for (const [name, path] of Object.entries(LIBRARIES)) {
    const url = new URL(`../${path}`, import.meta.url);
    const names = new Set([...Object.keys(await import(url.href)), ...exportedTypes(url)]);
    text += `${name}\n${[...names].sort().join(" ").replace(/(.{1,96})( |$)/g, "  $1\n")}`;
    const { default: program, types } = Object(manifest.exports)[`./${name}`];
    assert.deepEqual([program, types], [`./dist/${name}.js`, `./dist/${name}.d.ts`]);
  }
  if (Deno.env.get("UPDATE")) Deno.writeTextFileSync(GOLDEN, text);
  assert.equal(text, Deno.readTextFileSync(GOLDEN));
});
