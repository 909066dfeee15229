/** Checks the tables of advisories in this directory: the form of each row, and its tests. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../source_tree.ts";

const HEADER = "advisory|protected behaviour|test";
const WITHOUT_TEST = /^(does not apply|as upstream): \S/;
/** One test of a cell. Several are separated by `;` or `,`, and can share the file's name. */
const REFERENCE = /^(?:`([^`]+_test\.ts)`: )?"(.+?)"(?:[;,] (?=[`"])|$)/;

/** The text of a file, by its path in the project or its name in this directory, or undefined if it does not exist. */
type ReadFile = (path: string) => string | undefined;

const cellsOf = (line: string): string[] =>
  line.split(/(?<!\\)\|/).slice(1, -1).map((cell) => cell.trim().replaceAll("\\|", "|"));

/** True if the source has a test or step with exactly this name. */
function hasTest(source: string, name: string): boolean {
  const literals = [JSON.stringify(name), `'${name}'`, `\`${name}\``];
  const starts = source.matchAll(/(?:\b(?:test|step|it|\w+Test)\(|\bname:)\s*/g);
  return starts.some((start) =>
    literals.some((literal) => source.startsWith(literal, start.index + start[0].length))
  );
}

function problemsOfTests(cell: string, read: ReadFile): string[] {
  if (WITHOUT_TEST.test(cell)) return [];
  const problems: string[] = [];
  let file: string | undefined;
  for (let rest = cell; rest !== "";) {
    const match = REFERENCE.exec(rest);
    file = match?.[1] ?? file;
    if (match === null || file === undefined) {
      return ['expected `FILE_test.ts`: "NAME", "does not apply: …" or "as upstream: …"'];
    }
    const source = read(file);
    if (source === undefined) problems.push(`${file} does not exist`);
    else if (!hasTest(source, match[2])) problems.push(`${file} has no test "${match[2]}"`);
    rest = rest.slice(match[0].length);
  }
  return problems;
}

function problemsOfPage(text: string, read: ReadFile): string[] {
  const rows = text.split("\n").filter((line) => line.startsWith("|")).map(cellsOf)
    .filter((cells) => !cells.every((cell) => /^:?-+:?$/.test(cell)));
  if (!text.startsWith("# ")) return ["the page has no title"];
  if (rows[0]?.join("|") !== HEADER) return [`the table's header is not ${HEADER}`];
  const seen = new Set<string>();
  return rows.filter((cells) => cells.join("|") !== HEADER).flatMap((cells) => {
    const [advisory, , test] = cells;
    if (cells.length !== 3 || cells.includes("")) return [`${advisory}: expected three cells`];
    if (seen.has(advisory)) return [`${advisory}: listed twice`];
    seen.add(advisory);
    return problemsOfTests(test, read).map((problem) => `${advisory}: ${problem}`);
  });
}

Deno.test("every advisory names a test that exists, or the reason why it has none", () => {
  const read: ReadFile = (path) => {
    const file = join(path.includes("/") ? projectRoot() : import.meta.dirname!, path);
    return existsSync(file) ? Deno.readTextFileSync(file) : undefined;
  };
  const problems = [...Deno.readDirSync(import.meta.dirname!)]
    .filter(({ name }) => name.endsWith(".md") && name !== "README.md")
    .flatMap(({ name }) => problemsOfPage(read(name)!, read).map((each) => `${name}: ${each}`));
  assert.deepEqual(problems, []);
});

Deno.test("the check of advisories finds missing tests and malformed rows", () => {
  const source = 'Deno.test("one", () => {});\nawait t.step(\n  "two, too", f);\n// "three"';
  const check = (...rows: string[]) =>
    problemsOfPage(
      ["# T", "| advisory | protected behaviour | test |", "| - | - | - |", ...rows].join("\n"),
      (path) => path === "a_test.ts" ? source : undefined,
    );
  assert.deepEqual(
    check(
      '| A | b | `a_test.ts`: "one" |',
      '| B | b | `a_test.ts`: "one", "two, too"; `a_test.ts`: "one" |',
      "| C | b | does not apply: Windows |",
      "| D | b | as upstream: no fix |",
    ),
    [],
  );
  const wrong = [
    '| A | b | `a_test.ts`: "on" |',
    '| A | b | `a_test.ts`: "three" |',
    '| A | b | `a_test.ts`: "one", "four" |',
    '| A | b | `b_test.ts`: "one" |',
    '| A | b | "one" |',
    "| A | b | does not apply |",
    "| A | | does not apply: Windows |",
    "| A | does not apply: Windows |",
  ];
  for (const row of wrong) assert.equal(check(row).length, 1, row);
  assert.deepEqual(check("| A | b | as upstream: c |", "| A | b | as upstream: c |"), [
    "A: listed twice",
  ]);
});
