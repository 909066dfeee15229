/** Carries out the advice about a few random clusters on the real Kubernetes. */
import assert from "node:assert/strict";
import {
  compareAdvice,
  type Comparison,
  describe,
  isRight,
} from "../compare/advice/compare_advice.ts";
import { systemTest } from "../system/tools.ts";

/** These clusters have no Jobs, whose backoffs take long. */
const SEEDS = [4, 100, 105];

/** A fork takes the worst case of a race for quota; the real controllers can have either result. */
function namesRace({ answer: { isPositive, details } }: Comparison): boolean {
  return !isPositive && details.length > 0 &&
    details.every((it) => it.endsWith("competes for the quota, and can be first"));
}

systemTest(
  "the answers of fit, apply and nodes come true on the real Kubernetes",
  ["etcd-3.5", "kube-apiserver", "kube-controller-manager", "kube-scheduler"],
  async () => {
    const results: Comparison[] = [];
    await compareAdvice(SEEDS.values(), {
      parallel: SEEDS.length,
      onResult: (it) => results.push(it),
    });
    assert.deepEqual(results.filter((it) => !isRight(it) && !namesRace(it)).map(describe), []);
    const kinds = new Set(results.map(({ scenario }) => scenario.question.kind));
    assert(kinds.isSupersetOf(new Set(["fit", "apply", "node"])));
    assert.equal(new Set(results.map(({ answer }) => answer.isPositive)).size, 2);
  },
);
