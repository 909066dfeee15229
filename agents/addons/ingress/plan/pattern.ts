/**
 * PURE. Regular expression paths: anchored at the start and case-insensitive, as in ingress-nginx.
 */
import { matcherOf, type PathMatch } from "../routes.ts";

/** Of both parts of a widened pattern, so that it always compiles. */
const MAX_LENGTH = 200;

export function patternOf(text: string): PathMatch | { readonly problem: string } {
  try {
    const match = { kind: "regex", value: text } as const;
    matcherOf(match);
    return match;
  } catch (error) {
    return { problem: `no pattern that runs in linear time: ${(error as Error).message}` };
  }
}

/** @returns a match for at least the paths of a rejected pattern, with at least its precedence */
export function widenPattern(text: string): PathMatch {
  let depth = 0;
  const hasAlternative = [...text.replace(/\\.|\[[^\]]*\]/g, "")].some((char) => {
    depth += char === "(" ? 1 : char === ")" ? -1 : 0;
    return char === "|" && depth <= 0;
  });
  const start = hasAlternative ? "" : /^(?:[\w/-](?![?*{]))*/.exec(text)![0];
  // Longer patterns are tried first, and empty groups match everywhere.
  const padding = "()".repeat(Math.ceil(Math.min(text.length - start.length, MAX_LENGTH) / 2));
  return { kind: "regex", value: start.slice(0, MAX_LENGTH) + padding };
}
