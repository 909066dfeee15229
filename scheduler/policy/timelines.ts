/**
 * The expected future of each node: the ends of running pods, and reservations. A reservation names
 * nodes but no GPUs; it is assumed to get those that are the least free now.
 */
import { GPU_MILLI, type GpuDemand } from "../gpus/gpu_row.ts";
import { ChangeLog } from "../rows/change_log.ts";
import type { NodeTable } from "../rows/node_table.ts";
import type { PodSpecRow } from "../rows/pod_row.ts";
import type { Demand } from "./demand.ts";

/** A pod that frees its resources (1) or takes them (-1) at some time. */
export interface Step {
  readonly nodeName: string;
  readonly atMillis: number;
  readonly sign: 1 | -1;
  readonly spec: PodSpecRow;
  readonly gpus: readonly number[];
  /** The job of a reservation; null = a running pod ends. */
  readonly reservedFor: object | null;
  /** Set by `Timelines`. */
  timeline: Timeline | null;
}

/**
 * Receives the slots of a row from a time on, and its free GPUs.
 * @returns false to end the sweep
 */
export type Visit = (atMillis: number, slots: number, gpus: Int32Array) => boolean;

/** Makes `sweep` ignore all reservations. */
export const ALL_JOBS: object = {};

interface Timeline {
  /** By time. */
  readonly steps: Step[];
  reservedSteps: number;
}

export class Timelines {
  /** Rows whose future changed while their pods stayed the same. */
  readonly changes = new ChangeLog();
  /** Number of running pods. */
  pods = 0;
  readonly #table: NodeTable;
  readonly #byNode = new Map<string, Timeline>();
  /** A cache of `#byNode` for the current nodes. */
  #byRow: (Timeline | undefined)[] = [];
  #structure = -1;
  /** Start times of reservations, sorted. */
  readonly #starts: number[] = [];
  /** Buffers of `sweep` and `slotsUntil`. */
  readonly #reserved: GpuDemand[] = [];
  #gpus = new Int32Array(0);
  #leastGpus = new Int32Array(0);

  constructor(table: NodeTable) {
    this.#table = table;
  }

  add(step: Step): void {
    if (step.timeline === null) {
      const row = this.#table.rowOf(step.nodeName);
      step.timeline = row < 0 ? this.#named(step.nodeName) : this.#of(row);
    }
    const { timeline } = step;
    const { steps } = timeline;
    let at = steps.length;
    for (; at > 0 && steps[at - 1].atMillis > step.atMillis; at--) steps[at] = steps[at - 1];
    steps[at] = step;
    if (step.reservedFor === null) this.pods++;
    else timeline.reservedSteps++;
  }

  remove(step: Step): void {
    const timeline = step.timeline!;
    const { steps } = timeline;
    for (let at = steps.indexOf(step) + 1; at < steps.length; at++) steps[at - 1] = steps[at];
    steps.pop();
    if (step.reservedFor === null) this.pods--;
    else timeline.reservedSteps--;
  }

  /** Frees the memory of a node that no longer exists. */
  forget(nodeName: string): void {
    if (this.#byNode.get(nodeName)?.steps.length === 0) this.#byNode.delete(nodeName);
  }

  touch(nodeName: string): void {
    this.changes.note(this.#table.rowOf(nodeName));
  }

  addStart(atMillis: number): void {
    this.#starts.splice(this.#countBefore(atMillis), 0, atMillis);
  }

  removeStart(atMillis: number): void {
    this.#starts.splice(this.#countBefore(atMillis), 1);
  }

  /** @returns the latest start of a reservation before a time; -Infinity = none */
  startBefore(atMillis: number): number {
    const count = this.#countBefore(atMillis);
    return count === 0 ? -Infinity : this.#starts[count - 1];
  }

  /** True if all reservations start before a time. */
  isAfterAll(atMillis: number): boolean {
    return this.#countBefore(atMillis) === this.#starts.length;
  }

  /** The time after which nothing changes any more. */
  get horizonMillis(): number {
    let last = -Infinity;
    for (const { steps } of this.#byNode.values()) {
      last = Math.max(last, steps.at(-1)?.atMillis ?? last);
    }
    return last;
  }

  get hasReservations(): boolean {
    return this.#starts.length > 0;
  }

  isReserved(row: number): boolean {
    return this.#starts.length > 0 && this.#of(row).reservedSteps > 0;
  }

  /**
   * Visits the present as -Infinity, and then each time at which the row changes.
   * @param ignored the job whose reservation does not count, or `ALL_JOBS`
   */
  sweep(demand: Demand, row: number, ignored: object | null, visit: Visit): void {
    if (!visit(-Infinity, demand.load(row).slots(), demand.gpus)) return;
    const { steps } = this.#of(row);
    const reserved = this.#reserved;
    if (reserved.length > 0) reserved.length = 0;
    for (let i = 0; i < steps.length; i++) {
      const { atMillis, sign, spec, gpus, reservedFor } = steps[i];
      if (reservedFor === null) demand.add(spec, 1, gpus);
      else if (ignored !== ALL_JOBS && reservedFor !== ignored) {
        demand.add(spec, sign, gpus);
        if (spec.gpu !== undefined && sign < 0) reserved.push(spec.gpu);
        else if (reserved.length === 1 && spec.gpu !== undefined) reserved.pop();
        else if (spec.gpu !== undefined) reserved.splice(reserved.indexOf(spec.gpu), 1);
      }
      if (i + 1 < steps.length && steps[i + 1].atMillis === atMillis) continue;
      const free = reserved.length === 0 ? demand.gpus : this.#without(reserved, demand, row);
      if (!visit(atMillis, demand.slots(free), free)) return;
    }
  }

  /**
   * @param gpus receives the least that is free of each GPU
   * @returns the slots that a row has from now until a time
   */
  slotsUntil(demand: Demand, row: number, untilMillis: number, gpus?: Int32Array): number {
    let least = Infinity;
    if (this.#leastGpus.length < demand.gpus.length) this.#leastGpus = demand.gpus.slice();
    const leastGpus = gpus ?? this.#leastGpus;
    this.sweep(demand, row, null, (atMillis, _slots, free) => {
      if (atMillis >= untilMillis) return false;
      for (let place = 0; place < demand.gpuCount; place++) {
        const isLess = atMillis === -Infinity || free[place] < leastGpus[place];
        if (isLess) leastGpus[place] = free[place];
      }
      least = Math.min(least, demand.slots(leastGpus));
      return least > 0;
    });
    return least;
  }

  #of(row: number): Timeline {
    const table = this.#table;
    if (this.#structure !== table.structureGeneration) {
      this.#structure = table.structureGeneration;
      this.#byRow = new Array(table.rows).fill(undefined);
    }
    return this.#byRow[row] ??= this.#named(table.nodeName(row));
  }

  #named(nodeName: string): Timeline {
    let timeline = this.#byNode.get(nodeName);
    if (timeline === undefined) {
      this.#byNode.set(nodeName, timeline = { steps: [], reservedSteps: 0 });
    }
    return timeline;
  }

  /** @returns the free GPUs of the loaded row that reserved pods leave */
  #without(reserved: readonly GpuDemand[], demand: Demand, row: number): Int32Array {
    const { free: freeNow, width } = this.#table.gpus;
    if (this.#gpus.length < width) this.#gpus = new Int32Array(width);
    const free = this.#gpus;
    const { gpuCount } = demand;
    for (let place = 0; place < gpuCount; place++) free[place] = demand.gpus[place];
    for (const { count, milli } of reserved) {
      if (count === gpuCount && milli === GPU_MILLI) return free.fill(0);
      for (let taken = 0; taken < count; taken++) {
        let best = -1;
        for (let place = 0; place < gpuCount; place++) {
          if (free[place] < milli) continue;
          if (best < 0 || freeNow[row * width + place] < freeNow[row * width + best]) best = place;
        }
        if (best < 0) return free.fill(0);
        free[best] -= milli;
      }
    }
    return free;
  }

  #countBefore(atMillis: number): number {
    let low = 0;
    for (let high = this.#starts.length; low < high;) {
      const middle = (low + high) >> 1;
      if (this.#starts[middle] < atMillis) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
