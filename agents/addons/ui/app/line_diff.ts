/** PURE. The lines that two texts share, and those that only one of them has. */

export interface DiffLine {
  /** `-` = only in the first text, `+` = only in the second, ` ` = in both. */
  readonly sign: "-" | "+" | " ";
  readonly text: string;
}

/** Longer texts are compared without their middle lines' order. */
const MAX_CELLS = 4_000_000;

/** @returns the shortest change from the first text to the second */
export function lineDiff(first: string, second: string): DiffLine[] {
  const [a, b] = [first, second].map((text) => text.split("\n"));
  let start = 0;
  while (start < a.length && start < b.length && a[start] === b[start]) start++;
  let end = 0;
  const shortest = Math.min(a.length, b.length) - start;
  while (end < shortest && a[a.length - 1 - end] === b[b.length - 1 - end]) end++;
  const equal = (lines: readonly string[]) => lines.map((text) => ({ sign: " " as const, text }));
  return [
    ...equal(a.slice(0, start)),
    ...middleDiff(a.slice(start, a.length - end), b.slice(start, b.length - end)),
    ...equal(a.slice(a.length - end)),
  ];
}

/** By the lengths of the longest common subsequences of all ends of the texts. */
function middleDiff(a: readonly string[], b: readonly string[]): DiffLine[] {
  const removed = (text: string) => ({ sign: "-" as const, text });
  const added = (text: string) => ({ sign: "+" as const, text });
  const width = b.length + 1;
  if (a.length * width > MAX_CELLS) return [...a.map(removed), ...b.map(added)];
  const common = new Uint32Array((a.length + 1) * width);
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      common[i * width + j] = a[i] === b[j]
        ? common[(i + 1) * width + j + 1] + 1
        : Math.max(common[(i + 1) * width + j], common[i * width + j + 1]);
    }
  }
  const lines: DiffLine[] = [];
  let [i, j] = [0, 0];
  while (i < a.length && j < b.length) {
    if (a[i] === b[j]) {
      lines.push({ sign: " ", text: a[i++] });
      j++;
    } else if (common[(i + 1) * width + j] >= common[i * width + j + 1]) {
      lines.push(removed(a[i++]));
    } else lines.push(added(b[j++]));
  }
  return [...lines, ...a.slice(i).map(removed), ...b.slice(j).map(added)];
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

interface Edit {
  /** The lines from here up to `to`, exclusive, are replaced. */
  readonly from: number;
  to: number;
  readonly added: string[];
}

/** @returns the base with the changes of both texts; null if they change the same place */
export function mergeChanges(base: string, own: string, others: string): string | null {
  const [ours, theirs] = [own, others].map((text) => editsOf(lineDiff(base, text)));
  if (ours.some((a) => theirs.some((b) => a.from <= b.to && b.from <= a.to))) return null;
  const lines = base.split("\n");
  for (const { added, from, to } of [...ours, ...theirs].sort((a, b) => b.from - a.from)) {
    lines.splice(from, to - from, ...added);
  }
  return lines.join("\n");
}

function editsOf(diff: readonly DiffLine[]): readonly Edit[] {
  const edits: Edit[] = [];
  let at = 0;
  let isOpen = false;
  for (const { sign, text } of diff) {
    if (sign !== " " && !isOpen) edits.push({ from: at, to: at, added: [] });
    isOpen = sign !== " ";
    if (sign === "+") edits.at(-1)!.added.push(text);
    else at++;
    if (sign === "-") edits.at(-1)!.to = at;
  }
  return edits;
}
