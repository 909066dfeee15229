/** The assertions of the tests that compare advice with the real Kubernetes. */
import assert from "node:assert/strict";
import { type Comparison, describe, isRight } from "./compare_advice.ts";

/** A fork takes the worst case of a race for quota; the real controllers can have either result. */
function namesRace({ answer: { isPositive, details } }: Comparison): boolean {
  return !isPositive && details.length > 0 &&
    details.every((it) => it.endsWith("competes for the quota, and can be first"));
}

export function assertAdviceHolds(results: readonly Comparison[]): void {
  assert.deepEqual(results.filter((it) => !isRight(it) && !namesRace(it)).map(describe), []);
  const kinds = new Set(results.map(({ scenario }) => scenario.question.kind));
  assert(kinds.isSupersetOf(new Set(["fit", "apply", "node"])));
  assert.equal(new Set(results.map(({ answer }) => answer.isPositive)).size, 2);
}
