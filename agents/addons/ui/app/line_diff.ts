/** PURE. The lines that two texts share, and those that only one of them has. */
import { diffArrays } from "diff";
import { diff3Merge, merge } from "node-diff3";

export interface DiffLine {
  /** `-` = only in the first text, `+` = only in the second, ` ` = in both. */
  readonly sign: "-" | "+" | " ";
  readonly text: string;
}

/** Texts with more changed lines are shown as one replacement; the search takes their square. */
const MAX_CHANGED_LINES = 2_000;

/** @returns the shortest change from the first text to the second */
export function lineDiff(first: string, second: string): DiffLine[] {
  const [a, b] = [first, second].map((text) => text.split("\n"));
  const parts = diffArrays(a, b, { maxEditLength: MAX_CHANGED_LINES }) ??
    [{ value: a, added: false, removed: true }, { value: b, added: true, removed: false }];
  return parts.flatMap(({ value, added, removed }) =>
    value.map((text): DiffLine => ({ sign: added ? "+" : removed ? "-" : " ", text }))
  );
}

/** Only the changed lines, with a few around them; null marks a gap. */
export function changedParts(lines: readonly DiffLine[], around = 3): (DiffLine | null)[] {
  const near = new Set<number>();
  lines.forEach(({ sign }, at) => {
    if (sign !== " ") { for (let i = at - around; i <= at + around; i++) near.add(i); }
  });
  const parts: (DiffLine | null)[] = [];
  lines.forEach((line, at) => {
    if (!near.has(at)) return;
    if (parts.length > 0 && !near.has(at - 1)) parts.push(null);
    parts.push(line);
  });
  return parts;
}

/** @returns the base with the changes of both texts; null if they change the same place */
export function mergeChanges(base: string, own: string, others: string): string | null {
  const [ours, common, theirs] = [own, base, others].map((text) => text.split("\n"));
  const { conflict, result } = merge(ours, common, theirs, { excludeFalseConflicts: false });
  return conflict ? null : result.join("\n");
}

const VERSION = /^ {2}resourceVersion: .*$/m;

/** @returns an object's text with the changes of both, and the own lines where both have changed it */
export function mergePreferringOwn(base: string, own: string, others: string): string {
  const [ours, common, theirs] = [own, base, others].map((text) => text.split("\n"));
  return diff3Merge(ours, common, theirs).flatMap(({ conflict, ok }) => ok ?? conflict!.a)
    .join("\n").replace(VERSION, (line) => VERSION.exec(others)?.[0] ?? line);
}
