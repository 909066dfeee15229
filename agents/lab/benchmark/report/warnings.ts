/** PURE. Finds the reasons why a run might not show the speed or the quality of its scheduler. */
import type { Measurements } from "../measurements.ts";
import { controlPlaneShareOf, latencyOf, sumOf, throughputOf } from "./metrics.ts";
import { missingEventsOf, type Results } from "./results.ts";

export interface Warning {
  /** Equal for the same warning of different runs. */
  readonly kind: string;
  readonly text: string;
}

/** A thread can't reach 100 %: it also waits for the disk, and for a core. */
const BUSY_SHARE = 0.7;
/** Pods that wait less are bound as they arrive, whatever the pace of the requests. */
const BACKLOG_MICROS = 250_000;
/** Below this, the kernel's ticks of 10 ms and the start of compilers dominate. */
const MIN_PHASE_MICROS = 500_000;
/** Other processes that use more of the machine compete with the measured ones for cores. */
const OTHERS_SHARE = 0.2;
/** No run reaches its ceiling: pods also need time to be created, to start and to end. */
const CEILING_SHARE = 0.75;

export function warningsOf(run: Measurements, settings: Pick<Results, "qps" | "time">): Warning[] {
  const failures = sumOf(run, "failures");
  const failed = run.requests?.kinds.filter((it) => it.failures > 0).map(({ kind }) => kind);
  const { count: victims = 0, example: victim } = run.needlessVictims ?? {};
  return [
    ...run.notes.map((text) => ({ kind: text.replace(/\d+/g, ""), text })),
    ...run.violations.map(({ rule, count, example }) => (
      { kind: rule, text: `${count} violations of ${rule}, such as ${example}` }
    )),
    ...victims > 0
      ? [{ kind: "victims", text: `${victims} needless victims, such as ${victim}` }]
      : [],
    ...failures
      ? [{ kind: "failures", text: `${failures} requests failed: ${failed!.join(", ")}` }]
      : [],
    ...eventWarningsOf(run),
    ...settings.time === "real" ? bottlenecksOf(run, settings.qps) : [],
  ];
}

function eventWarningsOf(run: Measurements): Warning[] {
  const missing = missingEventsOf(run);
  if (missing === 0) return [];
  const text = `the scheduler created only ${run.pods.length - missing} Events for ` +
    `${run.pods.length} bound pods; its requests and CPU times lack the work for the others`;
  return [{ kind: "events", text }];
}

function ceilingWarningsOf(run: Measurements): Warning[] {
  if (run.ceiling === undefined) return [];
  const { cause, podsPerSecond } = run.ceiling;
  const share = throughputOf(run) / podsPerSecond;
  // A schedule that overfills nodes, or evicts pods, can exceed the ceiling.
  if (share < CEILING_SHARE || share > 1) return [];
  const text = `the workload limits the throughput: its ${cause} allow any scheduler at most ` +
    `${Number(podsPerSecond.toPrecision(3))} pods/s; compare latencies and CPU times`;
  return [{ kind: "ceiling", text }];
}

function bottlenecksOf(run: Measurements, qps: number): Warning[] {
  const { usage, wallMicros } = run;
  if (wallMicros < MIN_PHASE_MICROS) {
    const text = `the measured phase took only ${Math.round(wallMicros / 1000)} ms; ` +
      "use more pods for reliable speeds and CPU times";
    return [{ kind: "short", text }];
  }
  const coresOf = (seconds: number | null) => (seconds ?? 0) * 1e6 / wallMicros;
  const percent = (share: number) => `${Math.round(100 * share)} %`;
  const [scheduler, server] = [usage.schedulerCpuSeconds, usage.serverBusySeconds].map(coresOf);
  const others = coresOf(usage.otherCpuSeconds) / usage.cores;
  const own = (scheduler + coresOf(usage.controlPlaneCpuSeconds)) / usage.cores;
  const share = (controlPlaneShareOf(run) ?? 0) / 100;
  const rate = run.requests?.steadyPerSecond ?? null;
  // On busy cores, a scheduler with little CPU time can be waiting for a core.
  const isIdle = Math.max(scheduler, server, own + others) < BUSY_SHARE;
  const isSteady = rate !== null && latencyOf(run).p50 > BACKLOG_MICROS;
  const warnings = ceilingWarningsOf(run);
  const warn = (kind: string, text: string) => warnings.push({ kind, text });
  const spaced = `${
    Math.round(rate ?? 0)
  } evenly spaced requests per second while pods were waiting`;
  if (isSteady && Math.abs(rate / qps - 1) < 0.02) {
    warn("limit", `the rate limit was the bottleneck: ${spaced}; raise --qps`);
  } else if (isSteady && isIdle) {
    warn("timer", `a timer or a rate limit in the scheduler itself was the bottleneck: ${spaced}`);
  }
  const atLeast = "the scheduler can be faster than this";
  if (server >= BUSY_SHARE) {
    warn(
      "plane",
      `Balsa was the bottleneck: the API server was ${percent(server)} busy; ${atLeast}`,
    );
  } else if (own >= BUSY_SHARE && share > 0.5) {
    warn(
      "plane",
      `the control plane was the bottleneck: it took ${percent(share)} of the CPU time, ` +
        `and the cores were ${percent(own)} busy; ${atLeast}`,
    );
  }
  if (others > OTHERS_SHARE) {
    warn(
      "others",
      `other processes used ${percent(others)} of the machine; compare CPU times, not speeds`,
    );
  }
  return warnings;
}
