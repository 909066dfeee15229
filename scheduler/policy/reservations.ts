/** The reservations of pending jobs: for each pod a node, from a start time for the job's length. */
import type { NodeTable } from "../rows/node_table.ts";
import { EarliestStarts, type Found, type Gap, type Search } from "./earliest.ts";
import type { JobRecord, Part } from "./job.ts";
import type { NodeOrder } from "./node_order.ts";
import type { Reservation } from "./queue_policy.ts";
import type { Step, Timelines } from "./timelines.ts";

const NO_GPUS: readonly number[] = [];

interface Booking {
  readonly reservation: Reservation;
  readonly steps: readonly Step[];
  /** Set if it was the only reservation, of a job with equal pods. */
  readonly basis: Basis | null;
}

/** The facts that determined a reservation, so that an unchanged one needs no new search. */
interface Basis {
  readonly search: Search;
  /** The start times of the usable gaps of each row, descending. */
  readonly gaps: ReadonlyMap<number, readonly Gap[]>;
  readonly structure: number;
  seen: number;
  seenTimelines: number;
}

export class Reservations {
  readonly #table: NodeTable;
  readonly #timelines: Timelines;
  readonly #starts: EarliestStarts;
  readonly #bookings = new Map<JobRecord, Booking>();

  constructor(table: NodeTable, timelines: Timelines, order: NodeOrder) {
    this.#table = table;
    this.#timelines = timelines;
    this.#starts = new EarliestStarts(table, timelines, order);
  }

  get jobs(): Iterable<JobRecord> {
    return this.#bookings.keys();
  }

  of(job: JobRecord): Reservation | undefined {
    return this.#bookings.get(job)?.reservation;
  }

  /** @returns null if the job never fits */
  reserve(job: JobRecord, parts: readonly Part[], nowMillis: number): Reservation | null {
    const before = this.#bookings.get(job);
    if (before !== undefined && this.#holds(before, nowMillis)) return before.reservation;
    if (before !== undefined) this.#lift(job, before);
    const booking = this.#book(job, parts, nowMillis);
    if (booking !== null) this.#put(job, booking);
    if (!isSame(before?.reservation, booking?.reservation)) {
      this.#touch(before);
      this.#touch(booking);
    }
    if (booking?.basis) booking.basis.seenTimelines = this.#timelines.changes.generation;
    return booking?.reservation ?? null;
  }

  cancel(job: JobRecord): void {
    const booking = this.#bookings.get(job);
    if (booking === undefined) return;
    this.#lift(job, booking);
    this.#touch(booking);
  }

  /** Runs a function while a job's own reservation does not count. */
  without<T>(job: JobRecord, run: () => T): T {
    const booking = this.#bookings.get(job);
    if (booking === undefined) return run();
    this.#unlist(booking);
    this.#touch(booking);
    try {
      return run();
    } finally {
      this.#list(booking);
      this.#touch(booking);
    }
  }

  #book(job: JobRecord, parts: readonly Part[], nowMillis: number): Booking | null {
    const { lengthMillis } = job;
    const searchOf = ({ room, pods }: Part, notBeforeMillis: number, ignored: object | null) => {
      return { room, count: pods.length, notBeforeMillis, lengthMillis, ignored };
    };
    if (parts.length === 1) {
      const search = searchOf(parts[0], nowMillis, job);
      const found = this.#starts.find(search);
      if (found === null) return null;
      const basis = this.#bookings.size === 0 ? this.#basisOf(search, found) : null;
      return bookingOf(found.startMillis, this.#stepsOf(job, parts[0], found), basis);
    }
    // Each kind of pod is searched with the earlier kinds in place, until all agree on a time.
    const { horizonMillis } = this.#timelines;
    for (let startMillis = nowMillis;;) {
      const steps: Step[] = [];
      let found: Found | null = null;
      for (const part of parts) {
        found = this.#starts.find(searchOf(part, startMillis, null));
        if (found?.startMillis !== startMillis) break;
        for (const step of this.#stepsOf(job, part, found)) {
          this.#timelines.add(step);
          steps.push(step);
        }
      }
      for (const step of steps) this.#timelines.remove(step);
      if (found?.startMillis === startMillis) return bookingOf(startMillis, steps, null);
      if (found === null || startMillis >= horizonMillis) return null;
      startMillis = found.startMillis;
    }
  }

  #stepsOf(job: JobRecord, { pods }: Part, { startMillis, gaps }: Found): Step[] {
    const steps: Step[] = [];
    const endMillis = startMillis + job.lengthMillis;
    const { spec } = pods[0].template;
    for (let at = 0; at < pods.length; at++) {
      const nodeName = this.#table.nodeName(gaps[at].row);
      const stepAt = (atMillis: number, sign: 1 | -1): Step => {
        return { nodeName, atMillis, sign, spec, gpus: NO_GPUS, reservedFor: job, timeline: null };
      };
      steps.push(stepAt(startMillis, -1), stepAt(endMillis, 1));
    }
    return steps;
  }

  #basisOf(search: Search, { gaps }: Found): Basis {
    const { structureGeneration: structure, generation: seen } = this.#table;
    return { search, gaps: Map.groupBy(gaps, ({ row }) => row), structure, seen, seenTimelines: 0 };
  }

  /** True if a new search would have the same result. */
  #holds({ basis, reservation: { startMillis } }: Booking, nowMillis: number): boolean {
    const table = this.#table;
    if (basis === null || this.#bookings.size > 1 || startMillis < nowMillis) return false;
    if (basis.structure !== table.structureGeneration) return false;
    let isEqual = true;
    const compare = (row: number) => {
      if (!isEqual) return;
      const gaps: Gap[] = [];
      this.#starts.addGaps(gaps, row, basis.search);
      const before = basis.gaps.get(row) ?? [];
      let left = before.length;
      for (const { fromMillis } of gaps) {
        if (fromMillis <= startMillis && before[--left]?.fromMillis !== fromMillis) isEqual = false;
      }
      if (left !== 0) isEqual = false;
    };
    const { changes } = this.#timelines;
    const isKnown = table.eachChange(basis.seen, compare) &&
      changes.each(basis.seenTimelines, compare);
    basis.seen = table.generation;
    basis.seenTimelines = changes.generation;
    return isKnown && isEqual;
  }

  #put(job: JobRecord, booking: Booking): void {
    this.#bookings.set(job, booking);
    this.#list(booking);
  }

  #lift(job: JobRecord, booking: Booking): void {
    this.#bookings.delete(job);
    this.#unlist(booking);
  }

  #list({ steps, reservation }: Booking): void {
    for (const step of steps) this.#timelines.add(step);
    this.#timelines.addStart(reservation.startMillis);
  }

  #unlist({ steps, reservation }: Booking): void {
    for (const step of steps) this.#timelines.remove(step);
    this.#timelines.removeStart(reservation.startMillis);
  }

  #touch(booking: Booking | null | undefined): void {
    for (const nodeName of booking?.reservation.nodes ?? []) this.#timelines.touch(nodeName);
  }
}

function bookingOf(startMillis: number, steps: readonly Step[], basis: Basis | null): Booking {
  const nodes = Object.freeze(steps.filter(({ sign }) => sign < 0).map((it) => it.nodeName));
  return { reservation: Object.freeze({ startMillis, nodes }), steps, basis };
}

function isSame(a: Reservation | undefined, b: Reservation | undefined): boolean {
  return a !== undefined && b !== undefined && a.startMillis === b.startMillis &&
    a.nodes.every((name, at) => name === b.nodes[at]);
}
