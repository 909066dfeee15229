/**
 * Tests with time limits run alone, after all others. Their names begin with `[alone]`. A test has
 * a time limit if it asserts how fast the product responds, or takes a short silence for a result.
 */
import type { SourceFile } from "../source_tree.ts";

/** The tests of a file that run alone, or the others. */
export type Part = "alone" | "shared";

/** The two filters select every name exactly once. */
export const FILTERS: Readonly<Record<Part, string>> = {
  alone: String.raw`/^\[/`,
  shared: String.raw`/^[^\[]/`,
};

/** PURE. True if a test file has tests of this part. */
export function hasPart({ text }: Pick<SourceFile, "text">, part: Part): boolean {
  const alone = text.match(/["`]\[alone\] /g)?.length ?? 0;
  if (part === "alone") return alone > 0;
  return alone === 0 || alone !== text.match(/\b(systemTest|Deno\.test)\(/g)?.length;
}
