/** Runs benches as users do, and checks their results, whose values depend on the machine. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { projectRoot } from "../source_tree.ts";
import { type CommandResult, run } from "./cluster.ts";

/** A row in the file of `--json`. */
export interface BenchRow {
  readonly data: Readonly<Record<string, number>>;
  readonly unit: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** Runs `deno task bench`. */
export function benchCommand(...args: readonly string[]): Promise<CommandResult> {
  return run(Deno.execPath(), ["run", "-A", "-q", join(projectRoot(), "bench/main.ts"), ...args]);
}

/**
 * @param line the name of a bench and its flags, separated by spaces
 * Errors: fails the test if the bench fails, or prints something other than a number.
 */
export async function runBench(line: string): Promise<{ items: BenchRow[]; printed: string }> {
  await using stack = new AsyncDisposableStack();
  const json = stack.adopt(await Deno.makeTempFile(), Deno.remove);
  const { code, stdout, stderr } = await benchCommand(...line.split(" "), "--json", json);
  assert.equal(code, 0, stdout + stderr);
  assert.doesNotMatch(stdout, /NaN|undefined/);
  return { items: JSON.parse(await Deno.readTextFile(json)).dataItems, printed: stdout };
}

/** Asserts the number of rows, and that each has a measured value. */
export function checkResults(items: readonly BenchRow[], rows: number): void {
  assert.equal(items.length, rows);
  for (const { data, labels } of items) {
    // The kernel counts processor time in hundredths of a second; a short run may take none.
    const isTime = /^idle CPU|processor time/.test(labels.Name);
    const isMeasured = data.Average > 0 || data.Average === 0 && isTime;
    assert(Number.isFinite(data.Average) && isMeasured, `${labels.Name}: ${data.Average}`);
  }
}
