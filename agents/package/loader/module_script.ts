/**
 * PURE. Rewrites a module of the bundle as a function in a script, because V8 provides the compiled
 * code of a script after it has run. It reads only the forms that the bundler writes.
 */

/** The arguments of a rewritten module. */
export interface ModuleScope {
  /** @returns the exports of a module of the bundle (`./NAME.js`) or of Node.js (`node:NAME`) */
  readonly require: (specifier: string) => unknown;
  readonly import: (specifier: string) => Promise<unknown>;
  readonly meta: ImportMeta;
}

/** In the bundle, reads a module synchronously. */
export const REQUIRE =
  'globalThis.process.getBuiltinModule("module").createRequire(import.meta.url)';

const SCOPE = "__scope";
const IMPORT =
  /^import (?:(?:\* as )?([\w$]+|\{[^}]*\}) from )?("(?:\.\/[\w.-]+\.js|node:[\w/]+)");$/gm;
/** Only comments with licences follow it. */
const EXPORT = /(?<=^|\n)export (\{[^}]*\});(?=\n$|\n\/\*!)/;
const DYNAMIC_IMPORT = /(?<=\bawait )import\(|\bimport\((?="\.\/)/g;

/**
 * Lines keep their numbers. An import is a copy, so no module may assign to its exports later.
 * @param isProgram true for the first module, the only one that may use `await` at its top level
 * @returns a function expression that takes a `ModuleScope` and returns the exports
 */
export function moduleAsScript(text: string, isProgram: boolean): string {
  const body = text
    .replace(IMPORT, (_, names: string | undefined, specifier: string) => {
      const target = names === undefined ? "" : `const ${names.replaceAll(" as ", ": ")} = `;
      return `${target}${SCOPE}.require(${specifier});`;
    })
    .replace(
      EXPORT,
      (_, names: string) => `return ${names.replace(/(\S+) as ([^\s,]+)/g, "$2: $1")};`,
    )
    .replaceAll(`${REQUIRE}("./`, `${SCOPE}.require("./`)
    .replace(DYNAMIC_IMPORT, `${SCOPE}.import(`)
    .replaceAll("import.meta.", `${SCOPE}.meta.`)
    // One such character would double the memory of the whole text.
    .replace(/[^\0-\x7f]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
  return `(${isProgram ? "async " : ""}function (${SCOPE}) {"use strict";${body}\n})`;
}
