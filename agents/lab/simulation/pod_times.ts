/** PURE. The time that each pod of a run was pending, and the work that evictions discarded. */
import { GPU_MILLI } from "../../../scheduler/mod.ts";
import { gpuMilliOf } from "./resample.ts";
import { meanOf } from "./statistics.ts";
import type { SimulatedPod } from "./workload.ts";

export interface SpotResult {
  /** Fraction of the spot pods that started and were evicted at least once. */
  readonly evicted: number;
  readonly waitingSeconds: number;
  /** The mean of all other pods. */
  readonly guaranteedWaitingSeconds: number;
  /** Used by pods before they were evicted. */
  readonly lostGpuHours: number;
}

const MILLIS_PER_HOUR = 3_600_000;

/** Pods are identified by their index in the workload. */
export class PodTimes {
  readonly #pods: readonly SimulatedPod[];
  /** Time of the last arrival, binding or restart. */
  readonly #sinceMillis: Float64Array;
  /** NaN = the pod never started. */
  readonly #waitedMillis: Float64Array;
  readonly #evicted = new Set<number>();
  #lostMilliMillis = 0;

  constructor(pods: readonly SimulatedPod[]) {
    this.#pods = pods;
    this.#sinceMillis = new Float64Array(pods.length);
    this.#waitedMillis = new Float64Array(pods.length).fill(NaN);
  }

  pend(at: number, nowMillis: number): void {
    this.#sinceMillis[at] = nowMillis;
  }

  start(at: number, nowMillis: number): void {
    this.#waitedMillis[at] = (this.#waitedMillis[at] || 0) + nowMillis - this.#sinceMillis[at];
    this.#sinceMillis[at] = nowMillis;
  }

  evict(at: number, nowMillis: number): void {
    this.#evicted.add(at);
    this.#lostMilliMillis += gpuMilliOf(this.#pods[at]) * (nowMillis - this.#sinceMillis[at]);
  }

  /** @returns one value for each pod that started */
  waitingSeconds(isCounted: (pod: SimulatedPod) => boolean = () => true): number[] {
    const seconds: number[] = [];
    this.#waitedMillis.forEach((millis, at) => {
      if (!Number.isNaN(millis) && isCounted(this.#pods[at])) seconds.push(millis / 1000);
    });
    return seconds;
  }

  /** @returns undefined without spot pods */
  spot(): SpotResult | undefined {
    if (!this.#pods.some(({ isSpot }) => isSpot)) return undefined;
    const waiting = this.waitingSeconds(({ isSpot = false }) => isSpot);
    const evicted = [...this.#evicted].filter((at) => this.#pods[at].isSpot).length;
    return {
      evicted: evicted / Math.max(1, waiting.length),
      waitingSeconds: meanOf(waiting),
      guaranteedWaitingSeconds: meanOf(this.waitingSeconds(({ isSpot }) => !isSpot)),
      lostGpuHours: this.#lostMilliMillis / GPU_MILLI / MILLIS_PER_HOUR,
    };
  }
}
