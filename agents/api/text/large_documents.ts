/**
 * Parses documents as large as the dump of a cluster. The YAML parser reads about 1 MB per second,
 * and its syntax tree takes 80 times the memory of the text.
 */
import { append } from "../lists.ts";
import { parseExactJson } from "../large_integers.ts";
import { isObject } from "../patch/merge_patch.ts";
import { parseYaml } from "./yaml.ts";

/** Deeper JSON is left to the YAML parser, which has the limit. */
const MAX_JSON_DEPTH = 200;
/** Up to this length, a text with an error is parsed again as a whole: it might be valid YAML. */
const MAX_RETRIED_LENGTH = 16 * 2 ** 20;
/** A list as kubectl prints it: the items are not indented. */
const ITEMS = /^items:\r?\n(?=- )/m;
const AFTER_ITEMS = /\n(?=[^-\s#]|-\S)/;
const ALIAS = /[\s[,]\*[\w-]/;
const NEXT_ITEM = /(?<=\n)(?=- )/;

/** Like `parseYaml`, but returns only the value. Errors: throws SyntaxError. */
export function parseLargeDocument(text: string): unknown {
  return (/^\s*\{\s*"/.test(text) ? jsonOf(text) : listOf(text)) ?? parseYaml(text).value;
}

/** @returns undefined if the parser rejects its text */
function attempt(parse: () => unknown): unknown {
  try {
    return parse();
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function jsonOf(text: string): unknown {
  try {
    const value = parseExactJson(text);
    return isOrdinary(value, MAX_JSON_DEPTH) ? value : undefined;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    if (text.length <= MAX_RETRIED_LENGTH) return undefined;
    // V8's message can contain a part of the text, and has no position for some errors.
    const [, line] = /\((line \d+) column \d+\)$/.exec(error.message) ?? [];
    const place = line === undefined ? "" : `${line}: `;
    throw new SyntaxError(`${place}invalid or truncated JSON; jq empty FILE shows the details`);
  }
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
  const head = attempt(() => parseYaml(text.slice(0, start)).value);
  const tail = attempt(() => parseYaml(`items:\n${rest.slice(length)}`).value);
  if (!isObject(head) || !isObject(tail) || head.items !== null || tail.items !== null) {
    return undefined;
  }
  // A later field could set the items to null again.
  if (rest.includes("items", length)) return undefined;
  const items: unknown[] = [];
  let offset = start;
  for (const item of rest.slice(0, length).split(NEXT_ITEM)) {
    const part = attempt(() => parseYaml(`items:\n${item}`).value);
    if (!isObject(part)) {
      if (text.length <= MAX_RETRIED_LENGTH || ALIAS.test(item)) return undefined;
      // Throws the error with its line in the whole text.
      return parseYaml(`items:${text.slice(0, offset).replace(/[^\n]+/g, "")}${item}`).value;
    }
    append(items, part.items as unknown[]);
    offset += item.length;
  }
  return { ...head, ...tail, items };
}
