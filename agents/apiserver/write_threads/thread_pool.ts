/**
 * Starts write threads under load, and ends them when it is over. A thread takes 40 to 75 MB, and
 * delays a single write, so a quiet server has none.
 */
import { canStartWorker } from "../../../store/base/deno/worker_start.ts";
import type { Dependencies } from "../dependencies.ts";
import type { WriteThreadSettings } from "./messages.ts";
import { WriteThread } from "./write_thread.ts";

/** The load at which writes are given to threads. */
export interface Busy {
  /** Fewer simultaneous writes than this are performed on the main thread. */
  readonly simultaneous: number;
  /** So many simultaneous writes within a second start the first thread. */
  readonly perSecond: number;
}

export type PoolLimits = Partial<Busy> & { readonly threads: number };

const BUSY: Busy = { simultaneous: 4, perSecond: 500 };
/** Another thread starts if each one has this many jobs, and the main thread helps at the second. */
const [LONG_QUEUE, FULL_QUEUE] = [16, 64];
const IDLE_MILLIS = 30_000;
/** No thread starts for this long after one has failed, for example with too many open files. */
const RETRY_MILLIS = 60_000;

export class ThreadPool {
  readonly #deps: Pick<Dependencies, "clock" | "log" | "watchCache">;
  readonly #settings: WriteThreadSettings;
  /** With the time of their last job. */
  readonly #threads = new Map<WriteThread, number>();
  #limits: Required<PoolLimits>;
  #failedAtMillis = -Infinity;
  #second = 0;
  #writesInSecond = 0;
  #stopSweeping: (() => void) | null = null;

  constructor(
    deps: Pick<Dependencies, "clock" | "log" | "watchCache">,
    settings: WriteThreadSettings,
    limits: PoolLimits,
  ) {
    this.#deps = deps;
    this.#settings = settings;
    this.#limits = { ...BUSY, ...limits };
  }

  get size(): number {
    return this.#threads.size;
  }

  /**
   * @param simultaneous the number of writes in progress, including this one
   * @returns null if the main thread should perform the write
   */
  choose(simultaneous: number, nowMillis: number): WriteThread | null {
    if (simultaneous < this.#limits.simultaneous) return null;
    let best: WriteThread | null = null;
    let isStarting = false;
    for (const thread of this.#threads.keys()) {
      if (!thread.isReady) isStarting = true;
      else if (best === null || thread.pendingJobs < best.pendingJobs) best = thread;
    }
    const isBusy = this.#count(nowMillis) >= this.#limits.perSecond;
    const isNeeded = best === null ? isBusy : best.pendingJobs >= LONG_QUEUE;
    if (isNeeded && !isStarting && this.size < this.#limits.threads) this.#start(nowMillis);
    if (best === null || best.pendingJobs >= FULL_QUEUE) return null;
    this.#threads.set(best, nowMillis);
    return best;
  }

  /** Ends the threads, and starts no more. */
  close(): void {
    this.#limits = { ...this.#limits, threads: 0 };
    for (const thread of this.#threads.keys()) thread.end();
    this.#sweep();
  }

  /** @returns the number of calls in the current second */
  #count(nowMillis: number): number {
    const second = Math.floor(nowMillis / 1000);
    if (second !== this.#second) [this.#second, this.#writesInSecond] = [second, 0];
    return ++this.#writesInSecond;
  }

  #start(nowMillis: number): void {
    if (Math.abs(nowMillis - this.#failedAtMillis) < RETRY_MILLIS) return;
    if (!canStartWorker()) return void (this.#failedAtMillis = nowMillis);
    const { clock, log, watchCache } = this.#deps;
    const onEnded = (error?: string) => {
      this.#threads.delete(thread);
      if (error === undefined) return;
      this.#failedAtMillis = clock.nowMillis();
      log("warn", "a write thread failed; the next can start in a minute", { error });
    };
    const thread = new WriteThread({ settings: this.#settings, watchCache, onEnded });
    this.#threads.set(thread, nowMillis);
    this.#stopSweeping ??= clock.every(IDLE_MILLIS, () => this.#sweep());
  }

  #sweep(): void {
    const nowMillis = this.#deps.clock.nowMillis();
    for (const [thread, usedMillis] of this.#threads) {
      if (Math.abs(nowMillis - usedMillis) >= IDLE_MILLIS) thread.end();
    }
    if (this.size > 0) return;
    this.#stopSweeping?.();
    this.#stopSweeping = null;
  }
}
