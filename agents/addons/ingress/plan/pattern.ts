/**
 * PURE. Regular expression paths: anchored at the start and case-insensitive, as in ingress-nginx.
 */
import { compileGroups } from "../../../api/regex_groups.ts";
import type { PathMatch } from "../routes.ts";

export function patternOf(text: string): PathMatch | { readonly problem: string } {
  try {
    const match = compileGroups(text);
    return { kind: "regex", value: text, regex: { match } };
  } catch (error) {
    return { problem: `no pattern that runs in linear time: ${(error as Error).message}` };
  }
}
