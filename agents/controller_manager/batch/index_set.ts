/**
 * PURE. Sets of completion indexes, as a job's status lists them: `1,3-5,7`.
 * Source: pkg/controller/job/indexed_job_utils.go (v1.36).
 */
import { firstPassed } from "../../api/lists.ts";

/** First and last index, both in it. */
export type IndexRange = readonly [first: number, last: number];
/** Ranges in order, with a gap between any two. */
export type IndexSet = readonly IndexRange[];

/**
 * Parses a list of ranges; invalid ones are skipped.
 * @param completions indexes from here on are left out
 */
export function parseIndexes(text: string | undefined, completions: number): IndexSet {
  const ranges: IndexRange[] = [];
  for (const part of (text ?? "").split(",")) {
    const match = /^(\d+)(?:-(\d+))?$/.exec(part);
    if (match === null) continue;
    const first = Number(match[1]);
    const last = Math.min(Number(match[2] ?? match[1]), completions - 1);
    if (first <= last) ranges.push([first, last]);
  }
  return join(ranges);
}

/** @returns the shortest text; two neighbours are listed, three are a range. */
export function formatIndexes(set: IndexSet): string {
  return set.map(([first, last]) => {
    if (first === last) return `${first}`;
    return `${first}${last === first + 1 ? "," : "-"}${last}`;
  }).join(",");
}

export function indexSetOf(indexes: Iterable<number>): IndexSet {
  return join(Array.from(indexes, (index): IndexRange => [index, index]));
}

export function union(...sets: readonly IndexSet[]): IndexSet {
  return join(sets.flat());
}

export function countIndexes(set: IndexSet): number {
  return set.reduce((sum, [first, last]) => sum + last - first + 1, 0);
}

export function hasIndex(set: IndexSet, index: number): boolean {
  const low = firstPassed(set.length, (at) => set[at][1] >= index);
  return low < set.length && set[low][0] <= index;
}

/** Number of indexes in both. */
export function countCommon(left: IndexSet, right: IndexSet): number {
  let count = 0;
  for (let at = 0, other = 0; at < left.length && other < right.length;) {
    const first = Math.max(left[at][0], right[other][0]);
    const last = Math.min(left[at][1], right[other][1]);
    count += Math.max(0, last - first + 1);
    if (left[at][1] < right[other][1]) at++;
    else other++;
  }
  return count;
}

/** The lowest indexes that a set lacks. @param at.most how many; @param at.below none from here on */
export function firstMissing(
  set: IndexSet,
  at: { readonly most: number; readonly below: number },
): number[] {
  const missing: number[] = [];
  let next = 0;
  for (const [first, last] of [...set, [at.below, at.below] as const]) {
    while (next < Math.min(first, at.below) && missing.length < at.most) missing.push(next++);
    next = Math.max(next, last + 1);
  }
  return missing;
}

function join(ranges: readonly IndexRange[]): IndexSet {
  const joined: [number, number][] = [];
  for (const [first, last] of ranges.toSorted((left, right) => left[0] - right[0])) {
    const before = joined.at(-1);
    if (before === undefined || first > before[1] + 1) joined.push([first, last]);
    else before[1] = Math.max(before[1], last);
  }
  return joined;
}
