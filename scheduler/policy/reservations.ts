/** The reservations of pending jobs: for each pod a node, from a start time for the job's length. */
import type { NodeTable } from "../rows/node_table.ts";
import { EarliestStarts, type Found } from "./earliest.ts";
import type { JobRecord, Part } from "./job.ts";
import type { NodeOrder } from "./node_order.ts";
import type { Reservation } from "./queue_policy.ts";
import { type Booking, type BookingDeps, reservationOf, SoleBooking } from "./sole_booking.ts";
import { reservedStep, type Step, type Timelines } from "./timelines.ts";

export class Reservations {
  readonly #table: NodeTable;
  readonly #timelines: Timelines;
  readonly #starts: EarliestStarts;
  readonly #deps: BookingDeps;
  readonly #bookings = new Map<JobRecord, Booking>();

  constructor(table: NodeTable, timelines: Timelines, order: NodeOrder) {
    this.#table = table;
    this.#timelines = timelines;
    this.#starts = new EarliestStarts(table, timelines, order);
    this.#deps = { table, timelines, order, starts: this.#starts };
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
    const wasSole = before instanceof SoleBooking;
    if (wasSole && this.#bookings.size === 1 && before.update(nowMillis)) return before.reservation;
    if (before !== undefined) this.#lift(job, before);
    const booking = this.#book(job, parts, nowMillis);
    if (booking !== null) this.#put(job, booking);
    // An update that has failed can have released nodes that are reserved again.
    if (wasSole || !isSame(before?.reservation, booking?.reservation)) {
      this.#touch(before);
      this.#touch(booking);
    }
    if (booking instanceof SoleBooking) booking.catchUp();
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
      return this.#bookings.size === 0
        ? new SoleBooking(this.#deps, search, parts[0].pods[0].template.spec, found)
        : bookingOf(found.startMillis, this.#stepsOf(job, parts[0], found));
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
      if (found?.startMillis === startMillis) return bookingOf(startMillis, steps);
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
      steps.push(
        reservedStep(job, nodeName, spec, startMillis, -1),
        reservedStep(job, nodeName, spec, endMillis, 1),
      );
    }
    return steps;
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

function bookingOf(startMillis: number, steps: readonly Step[]): Booking {
  const nodes = steps.filter(({ sign }) => sign < 0).map((it) => it.nodeName);
  return { reservation: reservationOf(startMillis, nodes), steps };
}

function isSame(a: Reservation | undefined, b: Reservation | undefined): boolean {
  return a !== undefined && b !== undefined && a.startMillis === b.startMillis &&
    a.nodes.every((name, at) => name === b.nodes[at]);
}
