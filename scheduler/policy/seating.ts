/**
 * Puts the pods of jobs on nodes and takes them off, in the table and in the timelines. The
 * scheduler's filters check every placement, and it must not delay a reservation.
 */
import { explain, NO_NODES_MESSAGE } from "../decide/message.ts";
import { GPU_MILLI } from "../gpus/gpu_row.ts";
import type { Placer } from "../placer.ts";
import type { Profile } from "../plugins/profile.ts";
import type { NodeTable } from "../rows/node_table.ts";
import type { PodRow } from "../rows/pod_row.ts";
import { type Evaluation, RowEvaluator } from "./evaluate_rows.ts";
import type { JobRecord, Part, Seat } from "./job.ts";
import { NodeOrder } from "./node_order.ts";
import { groupByTemplate } from "./parts.ts";
import { Reservations } from "./reservations.ts";
import { type Room, Rooms } from "./room.ts";
import { type Step, Timelines } from "./timelines.ts";

/** Up to this many candidates are scored directly; more take the scheduler's shared columns. */
const FEW_ROWS = 16;

/** The place that a policy has chosen for a pod. */
export interface Target {
  readonly row: number;
  readonly gpus?: readonly number[];
}

export class Seating {
  readonly table: NodeTable;
  readonly timelines: Timelines;
  readonly reservations: Reservations;
  readonly order: NodeOrder;
  readonly #placer: Placer;
  readonly #rooms: Rooms;
  readonly #evaluator: RowEvaluator;

  constructor(placer: Placer) {
    const table = this.table = placer.table;
    this.#placer = placer;
    this.timelines = new Timelines(table);
    this.order = new NodeOrder(table);
    this.reservations = new Reservations(table, this.timelines, this.order);
    this.#rooms = new Rooms(table, this.timelines);
    this.#evaluator = new RowEvaluator(placer);
  }

  /** @param pods default: all */
  partsOf(job: JobRecord, pods = job.whole): readonly Part[] {
    if (pods !== job.whole) return this.#partsOf(pods, job.profile);
    return job.parts ??= this.#partsOf(pods, job.profile);
  }

  #partsOf(pods: readonly PodRow[], profile: Profile): readonly Part[] {
    if (pods.length === 1) return [{ pods, room: this.#rooms.of(pods[0], profile) }];
    const parts: Part[] = [];
    for (const same of groupByTemplate(pods)) {
      parts.push({ pods: same, room: this.#rooms.of(same[0], profile) });
    }
    return parts;
  }

  /** False if the pods certainly don't fit from now until a time; -Infinity ignores reservations. */
  hasRoom(parts: readonly Part[], untilMillis: number): boolean {
    for (let i = 0; i < parts.length; i++) {
      if (!parts[i].room.refresh().has(parts[i].pods.length, untilMillis)) return false;
    }
    return true;
  }

  /** True if a job without seats fits until a time. */
  fits(job: JobRecord, pods: readonly PodRow[], untilMillis: number): boolean {
    const parts = this.partsOf(job, pods);
    if (!this.hasRoom(parts, -Infinity)) return false;
    return this.reservations.without(job, () => {
      if (!this.hasRoom(parts, untilMillis)) return false;
      if (parts.length === 1 && this.#evaluator.isCounted(pods[0], job.profile)) return true;
      const seats = this.#seatAll(job, parts, untilMillis);
      if (seats !== null) this.unseat(seats);
      return seats !== null;
    });
  }

  /** Places pods on the best nodes, all or none. @returns null if they don't fit */
  seat(job: JobRecord, pods: readonly PodRow[], untilMillis: number): Seat[] | null {
    const parts = this.partsOf(job, pods);
    const seats = parts.length === 1 ? this.#seatDirectly(job, parts[0], untilMillis) : null;
    if (seats !== null) return seats;
    if (!this.hasRoom(parts, -Infinity)) return null;
    if (this.reservations.of(job) !== undefined) return this.#seatReserved(job, parts, untilMillis);
    return this.hasRoom(parts, untilMillis) ? this.#seatAll(job, parts, untilMillis) : null;
  }

  /** It is a method of its own because each call of a method with a closure allocates. */
  #seatReserved(job: JobRecord, parts: readonly Part[], untilMillis: number): Seat[] | null {
    return this.reservations.without(
      job,
      () => this.hasRoom(parts, untilMillis) ? this.#seatAll(job, parts, untilMillis) : null,
    );
  }

  /** Places the first pods as specified, all or none. @returns the reason if they don't fit */
  seatAt(
    job: JobRecord,
    pods: readonly PodRow[],
    targets: readonly Target[],
    untilMillis: number,
  ): Seat[] | string {
    return this.reservations.without(job, () => {
      const seats: Seat[] = [];
      for (const [at, target] of targets.entries()) {
        const pod = pods[at];
        const room = this.#rooms.of(pod, job.profile).refresh();
        const isOff = this.timelines.switchedOff.has(this.table.nodeName(target.row));
        const reason = isOff
          ? "the node is not on"
          : this.#evaluator.rejection(pod, job.profile, target.row) ||
            this.#objection(room, target, untilMillis);
        if (reason !== "") {
          this.unseat(seats);
          const which = targets.length === 1 ? "it" : `pod ${at + 1} of ${targets.length}`;
          return `${which} does not fit on ${this.table.nodeName(target.row)}: ${reason}`;
        }
        seats.push(this.#put(job, pod, room, target, untilMillis));
      }
      return seats;
    });
  }

  unseat(seats: readonly Seat[]): void {
    for (const { pod, row, step } of seats) {
      this.table.removeAt(pod, row);
      this.#placer.unreserveInPlugins(pod.uid);
      this.timelines.remove(step);
    }
  }

  /** Takes pods off their nodes for a question; their devices stay reserved. */
  lift(seats: readonly Seat[]): void {
    for (const seat of seats) {
      // The host can have replaced the row.
      seat.pod = this.table.pod(seat.pod.uid)?.pod ?? seat.pod;
      this.table.removePod(seat.pod.uid);
      this.timelines.remove(seat.step);
    }
  }

  putBack(seats: readonly Seat[]): void {
    for (const { pod, nodeName, step } of seats) {
      this.table.addPod(pod, nodeName);
      this.timelines.add(step);
    }
  }

  /** Changes the expected end of running pods. */
  postpone(seats: readonly Seat[], untilMillis: number): void {
    for (const { nodeName, step } of seats) {
      this.timelines.remove(step);
      step.atMillis = untilMillis;
      this.timelines.add(step);
      this.timelines.touch(nodeName);
    }
  }

  /** Enters the expected end of a pod that is in the table. */
  adopt(uid: string, untilMillis: number): Seat {
    const { pod, nodeName } = this.table.pod(uid)!;
    this.timelines.touch(nodeName);
    return this.#seatOf(pod, nodeName, this.table.rowOf(nodeName), untilMillis);
  }

  /** Filters and scores all nodes for the first pod of a job without seats. */
  evaluate(job: JobRecord, untilMillis: number): Evaluation {
    const [pod] = job.pods;
    return this.reservations.without(job, () => {
      const rows = candidatesOf(this.#rooms.of(pod, job.profile).refresh(), untilMillis);
      return this.#evaluator.evaluate(pod, job.profile, rows);
    });
  }

  /** @returns the scheduler's message if the first pod of a job fits nowhere, otherwise "" */
  diagnose({ pods: [pod], profile }: JobRecord): string {
    const { decision } = this.#placer.decide({ pod, profile });
    if (decision.kind === "noNodes") return NO_NODES_MESSAGE;
    return decision.kind === "placed" ? "" : explain(decision.diagnosis);
  }

  /**
   * While there is ample room and no reservation, the room is not kept up to date.
   * @returns null if that is not the case
   */
  #seatDirectly(job: JobRecord, { room, pods }: Part, untilMillis: number): Seat[] | null {
    const { profile } = job;
    if (this.timelines.hasReservations || profile.ties === "random") return null;
    if (this.#isRanked(job, pods[0], room, untilMillis)) return null;
    const wasAmple = room.isBuilt && room.open.size > FEW_ROWS && room.total >= pods.length;
    if (!wasAmple || !this.order.refresh().isByRow) return null;
    const seats: Seat[] = [];
    for (const pod of pods) {
      const { decision } = this.#placer.decide({ pod, profile });
      if (decision.kind !== "placed" || !room.hasSlot(decision.row)) {
        this.unseat(seats);
        return null;
      }
      seats.push(this.#put(job, pod, room, { row: decision.row }, untilMillis));
    }
    return seats;
  }

  #seatAll(job: JobRecord, parts: readonly Part[], untilMillis: number): Seat[] | null {
    // An array that grows by `push` has room for 17 elements, and this one lasts as long as the job.
    const seats = new Array<Seat>(parts.reduce((sum, { pods }) => sum + pods.length, 0));
    let count = 0;
    for (const { pods, room } of parts) {
      for (const pod of pods) {
        const row = this.#bestRow(job, pod, room.refresh(), untilMillis);
        if (row < 0) {
          this.unseat(seats.slice(0, count));
          return null;
        }
        seats[count++] = this.#put(job, pod, room, { row }, untilMillis);
      }
    }
    return seats;
  }

  /** @returns -1 = none */
  #bestRow(job: JobRecord, pod: PodRow, room: Room, untilMillis: number): number {
    if (this.#isRanked(job, pod, room, untilMillis)) return room.best(untilMillis);
    const { profile } = job;
    const { ranks, isByRow } = this.order.refresh();
    if (profile.ties === "random" || (isByRow && room.openUntil(untilMillis).size > FEW_ROWS)) {
      const { decision } = this.#placer.decide({ pod, profile });
      if (decision.kind !== "placed") return -1;
      if (room.slotsUntil(decision.row, untilMillis) > 0) return decision.row;
    }
    const { rows, totals } = this.#evaluator.evaluate(
      pod,
      profile,
      candidatesOf(room, untilMillis),
    );
    let best = -1;
    for (const row of rows) {
      const lead = best < 0 ? 1 : totals[row] - totals[best] || ranks[best] - ranks[row];
      if (lead > 0) best = row;
    }
    return best;
  }

  /** True if the room alone knows the best row. */
  #isRanked({ profile }: JobRecord, pod: PodRow, room: Room, untilMillis: number): boolean {
    return room.isRanked(untilMillis) && this.order.refresh().isByRow &&
      this.#evaluator.isCounted(pod, profile);
  }

  /** @returns why chosen GPUs or a reservation rule out a target; "" = they don't */
  #objection(room: Room, { row, gpus = [] }: Target, untilMillis: number): string {
    const { gpu } = room.demand;
    const { free, width, count } = this.table.gpus;
    for (const place of gpus) {
      if (place >= count[row]) return `it has no GPU ${place}, only 0 to ${count[row] - 1}`;
      if (this.table.gpus.takes(row * width + place, gpu!)) continue;
      return `GPU ${place} has ${free[row * width + place]} thousandths free, ` +
        `and the pod needs ${gpu!.milli}`;
    }
    if (room.slotsUntil(row, -Infinity) === 0) return "Insufficient resources";
    // Whole GPUs are interchangeable, so a reservation needs no particular ones.
    const isClear = room.slotsUntil(row, untilMillis) > 0 &&
      (gpus.length === 0 || gpu!.milli === GPU_MILLI ||
        gpus.every((place) => this.#unreservedGpus(room, row, untilMillis).includes(place)));
    return isClear ? "" : "it would delay a reservation";
  }

  /** @returns the GPUs of a row with room for the pod until a time, the fullest first */
  #unreservedGpus({ demand }: Room, row: number, untilMillis: number): number[] {
    const free = new Int32Array(demand.gpus.length);
    this.timelines.slotsUntil(demand, row, untilMillis, free);
    const { gpus } = this.table;
    return [...free.keys()]
      .filter((it) =>
        free[it] >= demand.gpu!.milli && gpus.takes(row * gpus.width + it, demand.gpu!)
      )
      .sort((a, b) => free[a] - free[b]);
  }

  #put(job: JobRecord, pod: PodRow, room: Room, target: Target, untilMillis: number): Seat {
    const { row } = target;
    const { gpu } = room.demand;
    let { gpus } = target;
    if (gpus === undefined && gpu && gpu.milli < GPU_MILLI && this.timelines.isReserved(row)) {
      const usable = this.#unreservedGpus(room, row, untilMillis);
      if (usable.length >= gpu.count) gpus = usable.slice(0, gpu.count);
    }
    const nodeName = this.table.nodeName(row);
    const reserved = this.#placer.reserveInPlugins(pod, job.profile, nodeName);
    const placed = gpus === undefined ? reserved : { ...reserved, gpus };
    this.table.addNew(placed, row);
    return this.#seatOf(placed, nodeName, row, untilMillis);
  }

  #seatOf(pod: PodRow, nodeName: string, row: number, atMillis: number): Seat {
    const { spec } = pod.template;
    const gpus = pod.gpus ?? this.table.gpus.givenTo(pod);
    const step: Step = {
      nodeName,
      atMillis,
      sign: 1,
      spec,
      gpus,
      reservedFor: null,
      timeline: null,
    };
    this.timelines.add(step);
    return { pod, nodeName, row, step };
  }
}

function candidatesOf(room: Room, untilMillis: number): number[] {
  const rows: number[] = [];
  const open = room.openUntil(untilMillis);
  for (let row = open.next(0); row >= 0; row = open.next(row + 1)) {
    if (room.slotsUntil(row, untilMillis) > 0) rows.push(row);
  }
  return rows;
}
