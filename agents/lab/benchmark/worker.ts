/** The thread of one run, so that no run profits from the heap or the compiled code of another. */
import { ApiError } from "../../api/status.ts";
import { StartupError } from "../../machine/startup_error.ts";
import type { Measurements, RunOutcome } from "./measurements.ts";
import { runOnce } from "./run.ts";
import { needsWarmUp, type RunPlan } from "./run_plan.ts";
import { warmUp } from "./warm_up.ts";
import { NotServed } from "./workloads/object_writer.ts";
import { Stalled } from "./workloads/progress.ts";
import { serveRequests } from "../../../store/base/threads/requests.ts";

const stopped = Promise.withResolvers<Error>();

// An error of a background task ends the run in order, so that no program outlives it.
addEventListener("unhandledrejection", (event) => {
  event.preventDefault();
  stopped.resolve(event.reason);
});
addEventListener("error", (event) => {
  event.preventDefault();
  stopped.resolve(event.error);
});

serveRequests<RunPlan | "stop", RunOutcome | void>((request) => {
  if (request === "stop") return stopped.resolve(new StartupError("the run was stopped"));
  return measure(request).then(
    (measurements): RunOutcome => ({ kind: "measured", measurements }),
    (error): RunOutcome => ({ kind: "failed", reason: reasonOf(error, request) }),
  );
});

async function measure(plan: RunPlan): Promise<Measurements> {
  const startMillis = performance.now();
  if (needsWarmUp(plan)) await warmUp(plan, stopped.promise);
  const warmUpMillis = Math.round(performance.now() - startMillis);
  const measured = await runOnce(plan, stopped.promise);
  return { ...measured, readyMillis: measured.readyMillis - warmUpMillis };
}

function reasonOf(error: Error, plan: RunPlan): string {
  if (error instanceof SuppressedError) return reasonOf(error.suppressed, plan);
  const { featureGates = {} } = plan.workload.workload;
  const gates = Object.keys(featureGates).filter((name) => featureGates[name]);
  // Without a feature, an object that uses it can be invalid for a reason that does not name it.
  if (error instanceof ApiError && error.code === 422 && gates.length > 0) {
    return `the workload needs the features ${gates.join(", ")}, and the API server rejects its ` +
      `objects: ${error.message}`;
  }
  const isExpected = [StartupError, ApiError, NotServed, Stalled].some((it) => error instanceof it);
  return isExpected ? error.message : error?.stack ?? String(error);
}
