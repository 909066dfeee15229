/** One run: cluster, nodes, scheduler, pods, measurements. */
import { pods } from "../../api/resources.ts";
import { InformerSet } from "../../client/informer_set.ts";
import { readThreadLimits } from "../../../store/base/threads/cores.ts";
import { joinCluster, startCluster } from "./cluster.ts";
import type { Measurements } from "./measurements.ts";
import { History } from "./meters/history.ts";
import { Meters } from "./meters/meters.ts";
import { RequestMeter } from "./meters/request_meter.ts";
import { paceOf } from "./pace.ts";
import { startPodRunner } from "./pod_runner.ts";
import { Addressing } from "./profiles/addressing.ts";
import type { RunPlan } from "./run_plan.ts";
import { SchedulerUnderTest } from "./scheduler.ts";
import { Executor } from "./workloads/executor.ts";
import { Progress } from "./workloads/progress.ts";
import { runsPods } from "./workloads/workload.ts";

/**
 * @param stopped ends the run with its error
 * Errors: rejects with StartupError, ApiError, NotServed, Stalled, after stopping everything.
 */
export async function runOnce(plan: RunPlan, stopped: Promise<Error>): Promise<Measurements> {
  await using stack = new AsyncDisposableStack();
  const directory = await Deno.makeTempDir({ prefix: "balsa-benchmark-" });
  stack.defer(() => Deno.remove(directory, { recursive: true }));
  const pace = paceOf(plan);
  const { clock, nowMicros } = pace;
  const requests = new RequestMeter();
  const cluster = stack.use(
    plan.cluster.kind === "given"
      ? await joinCluster(plan.cluster.kubeconfig)
      : await startCluster(directory, {
        clock,
        threads: readThreadLimits(),
        intercept: (handle) => requests.intercept(pace.intercept(handle)),
      }),
  );
  const client = cluster.clientOf("benchmark");
  const informers = stack.adopt(new InformerSet({ client, clock }), (it) => it.stop());
  // The first handler, so that it has recorded a binding before a wait for it ends.
  const history = new History(informers, nowMicros);
  informers.start();
  await informers.whenSynced();
  const runner = runsPods(plan.workload.testCase)
    ? stack.use(await startPodRunner(cluster, informers, clock))
    : undefined;
  const addressing = new Addressing(plan.scheduler.profile);
  const progress = new Progress(informers.of(pods), {
    clock,
    timeoutMillis: plan.timeoutMillis,
    isMakingRoom: runner?.isMakingRoom,
    isIgnored: (pod) => addressing.isPlaceholder(pod),
  });
  stack.defer(() => progress.close());
  const failed = Promise.withResolvers<never>();
  void stopped.then(failed.reject);
  const scheduler = stack.use(
    new SchedulerUnderTest({ plan, cluster, clock, directory, onFailure: failed.reject }),
  );
  const meters = new Meters({
    ...{ plan, history, addressing, nowMicros },
    requests: cluster.own === null ? null : requests,
    pids: () => scheduler.pids,
  });
  let readyMillis = 0;
  const executor = new Executor({
    ...{ client, informers, clock, progress, addressing },
    async onNodes() {
      await runner?.whenSettled();
      readyMillis = Math.round(performance.now());
      await scheduler.start();
    },
    observe: (phase, perform) => meters.observe(phase, () => pace.drive(perform())),
  }, plan.workload);
  await Promise.race([executor.run(), failed.promise]);
  await scheduler[Symbol.asyncDispose]();
  return { nodes: executor.nodeCount, readyMillis, ...await meters.read(client) };
}
