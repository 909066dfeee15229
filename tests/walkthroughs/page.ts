/** Compares the tables of a page in agents/docs/development/ with values that a test has observed. */
import assert from "node:assert/strict";

export type Row = readonly (string | number)[];

/** @param rows those of all tables of the page, in order, without their heads */
export function assertTables(page: URL, rows: readonly Row[]): void {
  const shown = Deno.readTextFileSync(page).split("\n\n")
    .filter((block) => block.startsWith("|"))
    .flatMap((table) => table.trim().split("\n").slice(2))
    .map((line) => line.replace(/ +/g, " "));
  const observed = rows.map((cells) => `| ${cells.join(" | ")} |`.replace(/ +/g, " "));
  const advice = `update ${page.pathname}, and its text, to these rows:\n${observed.join("\n")}`;
  assert.deepEqual(shown, observed, advice);
}
