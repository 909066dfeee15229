/**
 * PURE. Regular expression paths: anchored at the start and case-insensitive, as in ingress-nginx.
 */
import { matcherOf, type PathMatch } from "../routes.ts";

export function patternOf(text: string): PathMatch | { readonly problem: string } {
  try {
    const match = { kind: "regex", value: text } as const;
    matcherOf(match);
    return match;
  } catch (error) {
    return { problem: `no pattern that runs in linear time: ${(error as Error).message}` };
  }
}
