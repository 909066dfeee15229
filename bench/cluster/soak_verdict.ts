/** PURE. Decides if the processes of a soak have levelled off in its second half. */
import { medianOf } from "../harness/samples.ts";

export const MEASURES = {
  heap: "heap after a collection, MB",
  native: "native allocations, MB",
  rss: "RSS, MB",
  descriptors: "descriptors",
  series: "metric series",
  disk: "disk use, MB",
  cpu: "CPU time per round, s",
} as const;

export type Measure = keyof typeof MEASURES;
export type Usage = Readonly<Record<Measure, number>>;

export interface Round {
  /** These three count from the start of the soak. */
  readonly minutes: number;
  readonly jobs: number;
  readonly failedConnections: number;
  /** Seconds that `soak_fixed_work.ts` took in this round; null if it failed. */
  readonly fixedWorkCpu: number | null;
  /** By the name of each process that runs. */
  readonly usage: Readonly<Record<string, Usage>>;
}

export interface Growth {
  readonly process: string;
  readonly measure: Measure;
  readonly amount: number;
  readonly unit: "bytes per Job" | "%";
  readonly isExceeded: boolean;
}

/** The server that is off for a third of the time. Its restarts would hide growth. */
export const RESTARTED = "server-3";
/** Rounds from one outage to the next. */
export const CYCLE_ROUNDS = 15;
/** The second half needs two cycles. */
export const MIN_ROUNDS = 4 * CYCLE_ROUNDS;
const LIMITS = { "bytes per Job": 100, "%": 5 } as const;
const LIMITED: readonly Measure[] = ["heap", "rss", "disk", "cpu"];

/**
 * Compares the medians of the first and the last cycle of the second half, and scales the difference
 * to the whole half. The store's files grow until a snapshot, so the disk has the peaks of the halves.
 * CPU time counts as a multiple of that of the fixed work, because a host's speed drifts.
 * @returns nothing for fewer than `MIN_ROUNDS`
 */
export function evaluateSoak(rounds: readonly Round[]): Growth[] {
  if (rounds.length < MIN_ROUNDS) return [];
  const half = rounds.slice(rounds.length / 2);
  const cycles = [half.slice(0, CYCLE_ROUNDS), half.slice(-CYCLE_ROUNDS)];
  const [firstJobs, lastJobs] = cycles.map((cycle) => medianOf(cycle.map(({ jobs }) => jobs)));
  const amountOf = (process: string, measure: Measure): number => {
    const valuesOf = (some: readonly Round[]) =>
      some.flatMap((round) => valueOf(round, process, measure) ?? []);
    if (cycles.some((cycle) => valuesOf(cycle).length < CYCLE_ROUNDS / 2)) return NaN;
    if (measure === "disk") {
      const peak = Math.max(...valuesOf(rounds.slice(0, -half.length)));
      return 100 * (Math.max(...valuesOf(half)) / peak - 1);
    }
    const [first, last] = cycles.map((cycle) => medianOf(valuesOf(cycle)));
    if (measure === "heap") return 1e6 * (last - first) / (lastJobs - firstJobs);
    return 100 * (last / first - 1) * half.length / (half.length - CYCLE_ROUNDS);
  };
  return processesOf(rounds).filter((process) => process !== RESTARTED).flatMap((process) =>
    LIMITED.map((measure) => {
      const amount = amountOf(process, measure);
      const unit = measure === "heap" ? "bytes per Job" : "%";
      const isExceeded = !Number.isFinite(amount) || amount > LIMITS[unit];
      return { process, measure, amount, unit, isExceeded };
    })
  );
}

function valueOf({ fixedWorkCpu, usage }: Round, process: string, measure: Measure): number | null {
  if (!(process in usage)) return null;
  const value = usage[process][measure];
  if (measure !== "cpu") return value;
  return fixedWorkCpu === null ? null : value / fixedWorkCpu;
}

export function processesOf(rounds: readonly Round[]): string[] {
  return [...new Set(rounds.flatMap(({ usage }) => Object.keys(usage)))].sort();
}
