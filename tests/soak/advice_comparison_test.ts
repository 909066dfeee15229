/** Carries out the advice about a few random clusters on the real Kubernetes. */
import { compareAdvice, type Comparison } from "../compare/advice/compare_advice.ts";
import { systemTest } from "../system/tools.ts";
import { assertAdviceHolds } from "../compare/advice/assert_advice.ts";

/** These clusters have no Jobs, whose backoffs take long. */
const SEEDS = [4, 100, 105];

systemTest(
  "the answers of fit, apply and nodes come true on the real Kubernetes",
  ["etcd-3.5", "kube-apiserver", "kube-controller-manager", "kube-scheduler"],
  async () => {
    const results: Comparison[] = [];
    await compareAdvice(SEEDS.values(), {
      parallel: SEEDS.length,
      onResult: (it) => results.push(it),
    });
    assertAdviceHolds(results);
  },
);
