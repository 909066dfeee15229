/**
 * Warms up the control plane of a run, so that V8 has compiled its code before the measurement. The
 * run's thread first performs a fixed workload in other clusters, which it then stops. These always
 * have Balsa's scheduler, so every measured scheduler meets the same control plane.
 */
import { forgetParts } from "../../api/parts.ts";
import { collectGarbage } from "../../machine/collect_garbage.ts";
import { podDefault } from "../workloads/scheduler_perf/pods.ts";
import type { Selected } from "../workloads/scheduler_perf/workload.ts";
import { runOnce } from "./run.ts";
import type { RunPlan } from "./run_plan.ts";

const NODES = 500;
const PODS = 3000;
/** V8 specialises code for the only instance of a closure, until it has seen a second one. */
const CLUSTERS = 2;
const QPS = 1_000_000;
const MIN_TIMEOUT_MILLIS = 60_000;

/** The stopped clusters. V8 discards optimised code when an object that it refers to is collected. */
const retained: object[] = [];

const WORKLOAD: Selected = {
  name: "WarmUp",
  testCase: {
    name: "WarmUp",
    podTemplate: podDefault,
    operations: [
      { opcode: "createNodes", count: NODES },
      { opcode: "createPods", count: PODS, collectMetrics: true },
    ],
    workloads: [],
  },
  workload: { name: "WarmUp", params: {} },
};

/** Errors: as `runOnce`. */
export async function warmUp(plan: RunPlan, stopped: Promise<Error>): Promise<void> {
  const logDirectory = await Deno.makeTempDir({ prefix: "balsa-benchmark-" });
  const scheduler = { ...plan.warmUpScheduler, qps: QPS };
  const timeoutMillis = Math.max(plan.timeoutMillis, MIN_TIMEOUT_MILLIS);
  const own = { ...plan, scheduler, workload: WORKLOAD, timeoutMillis, logDirectory };
  try {
    for (let i = 0; i < CLUSTERS; i++) await runOnce(own, stopped, (parts) => retained.push(parts));
  } finally {
    await Deno.remove(logDirectory, { recursive: true });
  }
  // The measured run must neither share the values of these objects, nor collect their garbage.
  forgetParts();
  collectGarbage();
}
