/** PURE. The difference of two YAML texts as small edits: whole lines, or words within one line. */
import { diffArrays } from "diff";

/** The positions are those in the old text. */
export interface TextEdit {
  readonly from: number;
  readonly to: number;
  readonly insert: string;
}

/** Texts with more changed parts are replaced as a whole; the search takes their square. */
const MAX_CHANGED_PARTS = 2_000;

/** Consecutive parts of both texts that either all match each other, or all differ. */
interface Run {
  /** The position in the old text. */
  readonly from: number;
  readonly before: string[];
  readonly after: string[];
  readonly isMatched: boolean;
}

/** Parts match if they have the same key. */
function runsOf(
  start: number,
  before: readonly string[],
  after: readonly string[],
  keyOf: (part: string) => string = (part) => part,
): Run[] {
  const options = { maxEditLength: MAX_CHANGED_PARTS };
  const steps = diffArrays(before.map(keyOf), after.map(keyOf), options);
  if (steps === undefined) {
    return [{ from: start, before: [...before], after: [...after], isMatched: false }];
  }
  const runs: Run[] = [];
  let from = start;
  let beforeIndex = 0;
  let afterIndex = 0;
  for (const { added, count, removed } of steps) {
    const isMatched = !added && !removed;
    if (runs.at(-1)?.isMatched !== isMatched) runs.push({ from, before: [], after: [], isMatched });
    const run = runs.at(-1)!;
    for (let step = 0; step < count; step++) {
      if (!removed) run.after.push(after[afterIndex++]);
      if (added) continue;
      from += before[beforeIndex].length;
      run.before.push(before[beforeIndex++]);
    }
  }
  return runs;
}

function replacementOf({ after, before, from }: Run): TextEdit {
  return { from, to: from + before.join("").length, insert: after.join("") };
}

const linesOf = (text: string): string[] => text.match(/[^\n]*\n|[^\n]+/g) ?? [];
const wordsOf = (line: string): string[] => line.match(/\n|[^\S\n]+|\S+/g) ?? [];
/** The indentation and name of a field; the whole line if it has no field. */
const fieldOf = (line: string): string => line.split(/:\s/, 1)[0];

/** The edits within lines that have the same field in both texts. */
function editsOfFields(run: Run): TextEdit[] {
  let from = run.from;
  return run.before.flatMap((line, index) => {
    const runs = runsOf(from, wordsOf(line), wordsOf(run.after[index]));
    from += line.length;
    return runs.filter(({ isMatched }) => !isMatched).map(replacementOf);
  });
}

/** @returns the edits in the order of their positions */
export function smallEdits(before: string, after: string): TextEdit[] {
  return runsOf(0, linesOf(before), linesOf(after))
    .filter(({ isMatched }) => !isMatched)
    .flatMap((lines) => runsOf(lines.from, lines.before, lines.after, fieldOf))
    .flatMap((fields) => fields.isMatched ? editsOfFields(fields) : [replacementOf(fields)]);
}
