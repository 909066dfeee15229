/**
 * Measures how long processes were ready to run but had to wait for a processor. A test subtracts
 * this from a measured wait, so that it measures the product and not the load of the machine.
 * Source: Documentation/scheduler/sched-stats.rst of Linux, /proc/PID/schedstat.
 */

const SAMPLE_MILLIS = 100;

interface Sample {
  readonly atMillis: number;
  /** Delay since each process started, by process ID, milliseconds. */
  readonly delays: ReadonlyMap<number, number>;
}

export class RunDelay {
  readonly #pids: () => readonly number[];
  readonly #samples: Sample[] = [];
  readonly #timer: ReturnType<typeof setInterval>;

  /** @param pids the processes that run now */
  constructor(pids: () => readonly number[]) {
    this.#pids = pids;
    this.#sample();
    this.#timer = setInterval(() => this.#sample(), SAMPLE_MILLIS);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#sample();
  }

  /**
   * How long a request took, without the delay of the process that waited longest for a processor.
   * Delays of several processes can overlap, so they are not added.
   * @param request its times, as `performance.now`
   */
  waited(request: { readonly startMillis: number; readonly endMillis: number }): number {
    const { startMillis, endMillis } = request;
    const first = this.#samples.findLast(({ atMillis }) => atMillis <= startMillis);
    const last = this.#samples.find(({ atMillis }) => atMillis >= endMillis);
    const total = endMillis - startMillis;
    if (first === undefined || last === undefined) return total;
    const delays = Array.from(
      last.delays,
      ([pid, millis]) => millis - (first.delays.get(pid) ?? millis),
    );
    return total - Math.max(0, ...delays);
  }

  #sample(): void {
    const delays = new Map<number, number>();
    for (const pid of this.#pids()) {
      try {
        const text = Deno.readTextFileSync(`/proc/${pid}/schedstat`);
        delays.set(pid, Number(text.split(" ")[1]) / 1e6);
      } catch {
        // It has exited.
      }
    }
    this.#samples.push({ atMillis: performance.now(), delays });
  }
}
