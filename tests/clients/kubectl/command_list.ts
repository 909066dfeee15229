/**
 * The commands of kubectl that the transcripts run. They are listed in
 * `tests/golden/kubectl/commands.list`.
 */

/** A row of the list. */
export interface Row {
  /** null = every version. */
  readonly version: string | null;
  readonly words: readonly string[];
  /** The line in the list. */
  readonly text: string;
}

export function parseRows(text: string): Row[] {
  return text.split("\n").filter((line) => line !== "" && !line.startsWith("#")).map((line) => {
    const [, version = null, command] = /^(?:(\d+\.\d+) )?(.+)$/.exec(line)!;
    return { version, words: command.split(" "), text: line };
  });
}

/**
 * The calls of kubectl in a line of shell, without quotes; arguments after `--` are run in the
 * container and omitted.
 */
export function callsOf(line: string): string[][] {
  return [...line.matchAll(/(?<=^|[\s("])kubectl /g)].map(({ index }) =>
    wordsOf(line.slice(index + "kubectl ".length))
  );
}

function wordsOf(text: string): string[] {
  const words: string[] = [];
  for (const [whole] of text.matchAll(/[;|&)"]|<<<|\d?>\S*|(?:'[^']*'|"[^"]*"|[^\s;|&)'"])+/g)) {
    if (/^([;|&)"]|<<<|--)$/.test(whole)) break;
    if (!/^\d?>/.test(whole)) words.push(whole.replace(/["']/g, ""));
  }
  return words;
}

/**
 * Checks that a call matches a row: it contains the row's words, in this order, and the first of
 * them before every other word that is not a flag.
 */
export function isRunBy(row: Row, call: readonly string[]): boolean {
  let next = 0;
  for (const word of call) {
    if (next < row.words.length && matches(row.words[next], word)) next++;
    else if (next === 0 && !word.startsWith("-")) return false;
  }
  return next === row.words.length;
}

/**
 * `pod` also matches `pods` and `pod/one`; a text that ends with `=` or `/` matches the beginning
 * of a word.
 */
function matches(wanted: string, word: string): boolean {
  if (/[=/]$/.test(wanted)) return word.startsWith(wanted);
  return word === wanted || word === `${wanted}s` || word.startsWith(`${wanted}/`);
}
