/**
 * Responses of the packaged Kubernetes 1.34 that 1.37 has changed, in the suites that CI runs. Each
 * row names the values of both releases, so that any other response of Balsa is a fault.
 */
import { isDeepStrictEqual } from "node:util";
import type { Known } from "./known.ts";

type Holds = NonNullable<Known["holds"]>;

/** The value was the first one, and is now the second one. */
function changed(before: unknown, now: unknown): Holds {
  return (theirs, ours) => isDeepStrictEqual(theirs, before) && isDeepStrictEqual(ours, now);
}

/** The list is the same as that of 1.34, once the pattern is replaced in that one. */
function renamed(pattern: RegExp, by: string): Holds {
  return (theirs: string[] = [], ours) => {
    const expected = theirs.map((item) => item.replace(pattern, by));
    return isDeepStrictEqual([...new Set(expected)].sort(), ours);
  };
}

/** The list has one item more than that of 1.34, which matches the pattern. */
function gained(pattern: RegExp): Holds {
  return (theirs: string[] = [], ours: string[] = []) =>
    ours.length === theirs.length + 1 &&
    isDeepStrictEqual(ours.filter((item) => !pattern.test(item)), theirs);
}

export const SINCE_1_34: readonly Known[] = [
  {
    reason: "1.37 names the index of an owner reference, and requires its fields",
    step: /^requests .*"ownerReferences":\[\{\}\]/,
    path: /^causes$/,
    holds: renamed(
      /(?<=^metadata\.ownerReferences)(\.\w+) FieldValueInvalid/,
      "[0]$1 FieldValueRequired",
    ),
  },
  {
    reason: "1.37 names the index of an owner reference",
    step: /^requests .*"ownerReferences":\[\{"apiVersion":("a\/b\/c"|"v1","kind":"Event")/,
    path: /^causes$/,
    holds: renamed(/^metadata\.ownerReferences/, "$&[0]"),
  },
  {
    reason: "1.37 names the spec of a review that has both kinds of attributes, or none",
    step: /^requests .*subjectaccessreviews /,
    path: /^causes$/,
    holds: renamed(/^spec\.(r|nonR)esourceAttributes /, "spec "),
  },
  {
    reason: "1.37 warns of external addresses",
    step: /^requests .*"externalIPs":/,
    path: /^warnings$/,
    holds: gained(/externalIPs is deprecated/),
  },
  {
    reason: "1.37 warns of PreferClose",
    step: /^requests .*"trafficDistribution":"PreferClose"/,
    path: /^warnings$/,
    holds: gained(/PreferClose/),
  },
  {
    reason: "1.37 has a default for preventPodSchedulingIfMissing of CSI drivers",
    step: /csidrivers/,
    path: /spec\.preventPodSchedulingIfMissing$/,
    holds: changed(undefined, false),
  },
];
