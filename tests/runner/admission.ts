/**
 * Starts jobs when the processors have room for them. An overloaded machine would finish no sooner,
 * and its tests would miss their time limits.
 */
import { availableParallelism, cpus } from "node:os";
import type { Duration } from "./durations.ts";

export interface Load extends Duration {
  readonly isAlone: boolean;
  /** True if it starts QEMU. Without KVM, two guests make each other's timeouts expire. */
  readonly isGuest: boolean;
}

export interface Task extends Load {
  run(): Promise<unknown>;
}

export interface Room {
  readonly cores: number;
  /**
   * The cores that were idle just now. A duration from a busy machine understates a job's weight, and
   * would cause the same overload again.
   */
  readonly idleCores: number;
}

/** More jobs at a time would need too much memory. */
const MAX_CORES = 8;
const SAMPLE_MILLIS = 250;
const MIN_IDLE_CORES = 0.4;
/** The measured share of the processors' time that jobs are charged for; daemons' time is not. */
const UTILISATION = 0.85;

/** PURE. @returns the cores that it uses on average */
function weightOf({ cpuSeconds, isGuest, seconds }: Load): number {
  return Math.max(isGuest ? 1 : 0, cpuSeconds / seconds);
}

const sumOf = (loads: readonly Load[], of: (load: Load) => number): number =>
  loads.reduce((sum, load) => sum + of(load), 0);

/** PURE. Each core always gets a job. More start only if their weights fit, and a core is idle. */
export function isAdmitted(next: Load, running: readonly Load[], room: Room): boolean {
  if (running.length === 0) return true;
  if (next.isAlone || running.some(({ isAlone }) => isAlone)) return false;
  if (next.isGuest && running.some(({ isGuest }) => isGuest)) return false;
  if (running.length < room.cores) return true;
  return room.idleCores >= MIN_IDLE_CORES && sumOf([next, ...running], weightOf) <= room.cores;
}

/** PURE. A long job that starts late would leave the other cores idle at the end. */
export function longestFirst<T extends Load>(loads: readonly T[]): T[] {
  return loads.toSorted((a, b) => Number(a.isAlone) - Number(b.isAlone) || b.seconds - a.seconds);
}

/** PURE. @returns the time that all need, by their stored durations */
export function estimateMinutes(loads: readonly Load[], cores: number): number {
  const shared = loads.filter(({ isAlone }) => !isAlone);
  const seconds = Math.max(
    sumOf(shared, (load) => weightOf(load) * load.seconds) / cores / UTILISATION,
    sumOf(shared, (load) => load.isGuest ? load.seconds : 0),
    ...shared.map((load) => load.seconds),
  );
  return (seconds + sumOf(loads, (load) => load.isAlone ? load.seconds : 0)) / 60;
}

export function usableCores(): number {
  return Math.min(availableParallelism(), MAX_CORES);
}

/**
 * Runs tasks in their order; one that is not admitted is passed by later ones.
 * @param isWanted called before each start; false = leave it out
 */
export async function runAdmitted<T extends Task>(
  tasks: readonly T[],
  isWanted: (task: T) => boolean = () => true,
): Promise<void> {
  let waiting = [...tasks];
  const running = new Map<T, Promise<unknown>>();
  const cores = usableCores();
  for (let idleCores = 0; (waiting = waiting.filter(isWanted)).length + running.size > 0;) {
    const next = waiting.find((one) => isAdmitted(one, [...running.keys()], { cores, idleCores }));
    if (next === undefined) idleCores = await measureIdleCores([...running.values()]);
    else {
      waiting = waiting.filter((task) => task !== next);
      running.set(next, next.run().finally(() => running.delete(next)));
      idleCores = 0;
    }
  }
}

/** @returns 0 as soon as one of the promises has ended */
async function measureIdleCores(ends: readonly Promise<unknown>[]): Promise<number> {
  const idleMillis = () => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const before = idleMillis();
  const sample = Promise.withResolvers<number>();
  const timer = setTimeout(
    () => sample.resolve((idleMillis() - before) / SAMPLE_MILLIS),
    SAMPLE_MILLIS,
  );
  try {
    return await Promise.race([sample.promise, ...ends.map((end) => end.then(() => 0))]);
  } finally {
    clearTimeout(timer);
  }
}
