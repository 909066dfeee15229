/** Runs the benchmark that builds a release archive, which downloads Deno, at its smallest size. */
import { checkResults, runBench } from "../../system/bench_results.ts";
import { systemTest } from "../../system/tools.ts";

const NEEDS = ["git", "kubectl-1.36", "kube-apiserver", "kube-scheduler", "etcd-3.5"] as const;

systemTest("bench up", NEEDS, async () => {
  checkResults((await runBench("up --idle-seconds 1 --replicas 20 --samples 1")).items, 10);
});
