/**
 * Parses documents as large as the dump of a cluster. The YAML parser reads about 1 MB per second,
 * and its syntax tree takes 80 times the memory of the text.
 */
import { parseExactJson } from "../large_integers.ts";
import { isObject } from "../patch/merge_patch.ts";
import { parseYaml } from "./yaml.ts";

/** Deeper JSON is left to the YAML parser, which has the limit. */
const MAX_JSON_DEPTH = 200;
/** A list as kubectl prints it: the items are not indented. */
const ITEMS = /^items:\r?\n(?=- )/m;
const AFTER_ITEMS = /\n(?=[^-\s#]|-\S)/;
const NEXT_ITEM = /(?<=\n)(?=- )/;

/** Like `parseYaml`, but returns only the value. Errors: throws SyntaxError. */
export function parseLargeDocument(text: string): unknown {
  try {
    const value = /^\s*\{/.test(text) ? jsonOf(text) : listOf(text);
    if (value !== undefined) return value;
  } catch (error) {
    // The text can be valid as a whole; if it is not, the error below has the right line.
    if (!(error instanceof SyntaxError)) throw error;
  }
  return parseYaml(text).value;
}

function jsonOf(text: string): unknown {
  const value = parseExactJson(text);
  return isOrdinary(value, MAX_JSON_DEPTH) ? value : undefined;
}

function isOrdinary(value: unknown, depth: number): boolean {
  if (typeof value !== "object" || value === null) return value !== Infinity && value !== -Infinity;
  return depth > 0 && Object.values(value).every((member) => isOrdinary(member, depth - 1));
}

/**
 * Parses each item separately. A cut within quotes or brackets, or between an anchor and its alias,
 * causes a SyntaxError.
 */
function listOf(text: string): unknown {
  const match = ITEMS.exec(text);
  if (match === null) return undefined;
  const start = match.index + match[0].length;
  const rest = text.slice(start);
  const length = rest.search(AFTER_ITEMS) + 1 || rest.length;
  const head = parseYaml(text.slice(0, start)).value;
  const tail = parseYaml(`items:\n${rest.slice(length)}`).value;
  if (!isObject(head) || !isObject(tail) || head.items !== null || tail.items !== null) {
    return undefined;
  }
  // A later field could set the items to null again.
  if (rest.includes("items", length)) return undefined;
  const items = rest.slice(0, length).split(NEXT_ITEM).flatMap((item) =>
    (parseYaml(`items:\n${item}`).value as { items: unknown[] }).items
  );
  return { ...head, ...tail, items };
}
