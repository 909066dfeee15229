/**
 * Starts workers when the main thread is busy with writes, and ends them when that is over. A worker
 * takes memory, and delays a single write, so a quiet server has none.
 */
import { threadCpuUsage } from "node:process";
import { canStartWorker } from "../../../store/base/deno/worker_start.ts";
import { WorkerHandle, type WorkerParts } from "./worker_handle.ts";

export interface PoolLimits {
  readonly workers: number;
  /** True if all workers run from the start, and receive every write that they can perform. */
  readonly isFixed: boolean;
  /** Absent = `BUSY_SHARE`. */
  readonly busyShare?: number;
}

/** Fewer simultaneous writes than this are performed on the main thread. */
const MIN_SIMULTANEOUS = 4;
/** A worker starts if the threads that write use this share of a core each. */
const BUSY_SHARE = 0.5;
/** With fewer writes in a second, the main thread is busy with something else. */
const MIN_WRITES = 100;
/** The main thread helps if each worker has this many writes. */
const FULL_QUEUE = 64;
const CHECK_MILLIS = 1_000;
const IDLE_CHECKS = 30;
/** The wait after a failure doubles up to this, for example with too many open files. */
const MAX_RETRY_MILLIS = 60_000;

function threadUsage(): { readonly busyMillis: number; readonly atMillis: number } {
  const { user, system } = threadCpuUsage();
  return { busyMillis: (user + system) / 1000, atMillis: performance.now() };
}

export class WorkerPool {
  readonly #parts: WorkerParts;
  readonly #workers = new Set<WorkerHandle>();
  #limits: PoolLimits;
  #usage = threadUsage();
  /** Simultaneous writes since `#usage`. */
  #writes = 0;
  #failure = { atMillis: -Infinity, waitMillis: 0 };
  #stopChecks: (() => void) | null = null;

  constructor(parts: WorkerParts, limits: PoolLimits) {
    this.#parts = parts;
    this.#limits = limits;
  }

  get size(): number {
    return this.#workers.size;
  }

  /** Starts the workers of a fixed pool. */
  async open(): Promise<void> {
    if (this.#limits.isFixed) this.#check();
    await Promise.all([...this.#workers].map(({ started }) => started));
  }

  /**
   * @param simultaneous the number of writes in progress, including this one
   * @returns null if the main thread should perform the write
   */
  choose(simultaneous: number): WorkerHandle | null {
    const { isFixed } = this.#limits;
    if (!isFixed && (simultaneous < MIN_SIMULTANEOUS || this.#isShort)) return null;
    if (!isFixed && this.size === 0 && this.#isMainBusy()) this.#start();
    let best: WorkerHandle | null = null;
    for (const worker of this.#workers) {
      if (worker.isReady && (best === null || worker.pending < best.pending)) best = worker;
    }
    return best === null || (!isFixed && best.pending >= FULL_QUEUE) ? null : best;
  }

  /** Ends the workers, and starts no more. */
  close(): void {
    this.#limits = { workers: 0, isFixed: false };
    for (const worker of this.#workers) worker.end();
    this.#check();
  }

  get #busyShare(): number {
    return this.#limits.busyShare ?? BUSY_SHARE;
  }

  get #isShort(): boolean {
    return this.#parts.deps.capacity?.isShort ?? false;
  }

  /** Counts a write, and evaluates them once a second. */
  #isMainBusy(): boolean {
    const [before, writes] = [this.#usage, ++this.#writes];
    if (performance.now() - before.atMillis < CHECK_MILLIS) return false;
    const now = this.#usage = threadUsage();
    this.#writes = 0;
    const millis = now.atMillis - before.atMillis;
    return writes >= MIN_WRITES && now.busyMillis - before.busyMillis >= this.#busyShare * millis;
  }

  #start(): void {
    const { clock, log } = this.#parts.deps;
    const sinceFailure = () => Math.abs(clock.nowMillis() - this.#failure.atMillis);
    if (this.size >= this.#limits.workers || sinceFailure() < this.#failure.waitMillis) return;
    const fail = (error: string) => {
      const last = sinceFailure() < 2 * MAX_RETRY_MILLIS ? this.#failure.waitMillis : 0;
      const waitMillis = Math.min(MAX_RETRY_MILLIS, Math.max(CHECK_MILLIS, 2 * last));
      this.#failure = { atMillis: clock.nowMillis(), waitMillis };
      log("warn", `a worker failed; the next can start in ${waitMillis / 1000} s`, { error });
    };
    if (!canStartWorker()) return fail("the process has too many open files");
    const worker = new WorkerHandle(this.#parts, (error) => {
      this.#workers.delete(worker);
      if (error !== undefined) fail(error);
    });
    this.#workers.add(worker);
    this.#stopChecks ??= clock.every(CHECK_MILLIS, () => this.#check());
  }

  #check(): void {
    for (const worker of this.#workers) worker.check();
    const { isFixed, workers: limit } = this.#limits;
    if (isFixed) {
      for (let count = this.size; count < limit; count++) this.#start();
      return;
    }
    for (const worker of this.#workers) {
      const isUnwanted = this.#isShort || worker.idleChecks >= IDLE_CHECKS;
      if (isUnwanted && worker.pending === 0) worker.end();
    }
    if (this.size === 0) {
      this.#stopChecks?.();
      this.#stopChecks = null;
      return;
    }
    const isBusy = ({ busyShare, idleChecks }: WorkerHandle) =>
      busyShare >= this.#busyShare && idleChecks <= 1;
    if (!this.#isShort && [...this.#workers].every(isBusy)) this.#start();
  }
}
