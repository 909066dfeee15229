/** Checks the lists of advisories in this directory: the form of each entry, and its test. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../source_tree.ts";

/** Introduces the entries whose tests are in this file. */
const FILE = /^`([^`]+_test\.ts)`:$/;
/** Introduces entries that have a reason instead of a test. */
const WITHOUT_TEST = /^## (Open as upstream|Not applicable)$/;
const ENTRY = /^- (.+?): (\S.*)$/;
/** A note can follow the name. */
const TEST_NAME = /^"(.+)"(?:\. .+)?$/;

/** The text of a file, by its path in the project or its name in this directory, or undefined if it does not exist. */
type ReadFile = (path: string) => string | undefined;

/** True if the source has a test or step with exactly this name. */
function hasTest(source: string, name: string): boolean {
  const literals = [JSON.stringify(name), `'${name}'`, `\`${name}\``];
  const starts = source.matchAll(/(?:\b(?:test|step|it|\w+Test)\(|\bname:)\s*/g);
  return starts.some((start) =>
    literals.some((literal) => source.startsWith(literal, start.index + start[0].length))
  );
}

/** @param introduction the line before the entry's list */
function problemOfEntry(line: string, introduction: string, read: ReadFile): string | null {
  const text = ENTRY.exec(line)?.[2];
  if (text === undefined) return "expected ADVISORY: TEXT";
  if (WITHOUT_TEST.test(introduction)) return null;
  const [file, name] = [FILE.exec(introduction)?.[1], TEST_NAME.exec(text)?.[1]];
  if (file === undefined || name === undefined) return 'expected "NAME", below `FILE_test.ts`:';
  const source = read(file);
  if (source === undefined) return `${file} does not exist`;
  return hasTest(source, name) ? null : `${file} has no such test`;
}

function problemsOfPage(text: string, read: ReadFile): string[] {
  const lines = text.replaceAll("\n  ", " ").split("\n").filter((line) => line !== "");
  const isEntry = (line: string) => line.startsWith("- ");
  if (!lines.some(isEntry)) return ["the page has no entries"];
  return lines.flatMap((line, at) => {
    if (!isEntry(line)) return [];
    const introduction = lines.slice(0, at).findLast((other) => !isEntry(other)) ?? "";
    const isRepeated = lines.indexOf(line) < at;
    const problem = isRepeated ? "listed twice" : problemOfEntry(line, introduction, read);
    return problem === null ? [] : [`${line}: ${problem}`];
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

Deno.test("the check of advisories finds missing tests and malformed entries", () => {
  const source = 'Deno.test("one", () => {});\nawait t.step(\n  "two, too", f);\n// "three"';
  const check = (page: string) =>
    problemsOfPage(page, (path) => path === "a_test.ts" ? source : undefined);
  const right = '`a_test.ts`:\n\n- A: "one". A note.\n- B, C: "two,\n  too"\n\n' +
    "## Open as upstream\n\n- D: no fix\n\n## Not applicable\n\n- E: Windows";
  assert.deepEqual(check(right), []);
  const wrong = [
    '`a_test.ts`:\n- A: "on"',
    '`a_test.ts`:\n- A: "three"',
    "`a_test.ts`:\n- A: Windows",
    '`a_test.ts`:\n- A: "one"\n- A: "one"',
    '`b_test.ts`:\n- A: "one"',
    '## Others\n- A: "one"',
    "## Not applicable\n- A",
    "# No entries",
  ];
  for (const page of wrong) assert.equal(check(page).length, 1, page);
});
