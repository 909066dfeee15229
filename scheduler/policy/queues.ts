/**
 * The pending jobs of a policy, in named queues. Each queue has a lane for each kind of job, and
 * finding the next job costs a constant time per lane, however many jobs the lanes have.
 */
import type { JobRecord, Part } from "./job.ts";
import { isBefore, Lane, type Position } from "./lane.ts";
import { keyOf } from "./parts.ts";
import type { Seating } from "./seating.ts";

class JobLane extends Lane<JobRecord> {
  /** Its position among the lanes with jobs. */
  index = 0;
  readonly parts: readonly Part[];

  constructor(parts: readonly Part[]) {
    super();
    this.parts = parts;
  }

  /** True if its jobs would fit if no job ran. */
  get isViable(): boolean {
    const { parts } = this;
    for (let i = 0; i < parts.length; i++) {
      if (parts[i].room.emptyTotal < parts[i].pods.length) return false;
    }
    return true;
  }
}

/** An iteration over jobs, which can change meanwhile. It returns no job twice. */
class Walk {
  /** null = the beginning. */
  after: Position | null = null;
  #seen: Set<JobRecord> | null = null;

  /** @returns false if the job has had its turn */
  pass(job: JobRecord): boolean {
    this.after = { id: job.id, rank: job.rank, rest: job.rest };
    this.#seen ??= new Set();
    return this.#seen.size < this.#seen.add(job).size;
  }
}

const MAX_EMPTY_LANES = 256;
const NO_LANES: ReadonlySet<JobLane> = new Set();

export class Queues {
  /** Counts actions, which can make a rejected job fit. */
  actions = 0;
  readonly #seating: Seating;
  /** Lanes with jobs, in no order. */
  readonly #all: JobLane[] = [];
  /** Includes empty lanes, which are dropped when there are too many. */
  readonly #byQueue = new Map<string, Map<string, JobLane>>();
  #laneCount = 0;

  constructor(seating: Seating) {
    this.#seating = seating;
  }

  add(job: JobRecord): void {
    if (this.#laneCount > 2 * this.#all.length + MAX_EMPTY_LANES) this.#dropEmptyLanes();
    let lanes = this.#byQueue.get(job.queue);
    if (lanes === undefined) this.#byQueue.set(job.queue, lanes = new Map());
    const key = keyOf(job.whole, job.profile.schedulerName);
    let lane = lanes.get(key);
    if (lane === undefined) {
      lanes.set(key, lane = new JobLane(this.#seating.partsOf(job)));
      this.#laneCount++;
    }
    if (lane.head === null) lane.index = this.#all.push(lane) - 1;
    lane.add(job);
    job.lane = lane;
  }

  remove(job: JobRecord): void {
    const lane = job.lane as JobLane | null;
    if (lane === null) return;
    lane.remove(job);
    job.lane = null;
    if (lane.head !== null) return;
    const last = this.#all.pop()!;
    if (last === lane) return;
    last.index = lane.index;
    this.#all[last.index] = last;
  }

  /** Changes the rank and the queue of a job, which can be in any state. */
  move(job: JobRecord, { rank, rest }: Omit<Position, "id">, queue: string): void {
    const lane = job.lane;
    const isMoved = lane !== null && queue !== job.queue;
    if (isMoved) this.remove(job);
    else lane?.remove(job);
    job.rank = rank;
    job.rest = rest;
    job.queue = queue;
    if (isMoved) this.add(job);
    else lane?.add(job);
  }

  names(): string[] {
    return [...this.#byQueue.keys()].filter((name) => this.first(name) !== null).sort();
  }

  /** The first job of each lane, also of those that never fit. */
  heads(): JobRecord[] {
    return Array.from(this.#all, ({ head }) => head!);
  }

  first(queue?: string, after: Position | null = null, hidden = NO_LANES): JobRecord | null {
    let best: JobRecord | null = null;
    for (const lane of this.#lanesOf(queue)) {
      if ((best !== null && isBefore(best, lane.head!)) || (hidden.size > 0 && hidden.has(lane))) {
        continue;
      }
      const job = lane.first(after);
      if (job !== null && (best === null || isBefore(job, best)) && lane.isViable) best = job;
    }
    return best;
  }

  /** @param skipsEqual true if a job that stays pending hides the rest of its lane */
  *inOrder(queue: string | undefined, skipsEqual: boolean): Generator<JobRecord> {
    const walk = new Walk();
    const hidden = new Set<JobLane>();
    for (let job; (job = this.first(queue, walk.after, hidden)) !== null;) {
      const lane = job.lane as JobLane;
      if (!walk.pass(job)) continue;
      yield job;
      if (skipsEqual && job.lane === lane) hidden.add(lane);
    }
  }

  /**
   * Jobs for which there are enough slots, in order.
   * @param accept makes the exact check; a rejection also rules out equal jobs that are no shorter
   */
  *fitting(
    queue: string | undefined,
    nowMillis: number,
    accept: (job: JobRecord) => boolean,
  ): Generator<JobRecord> {
    const walk = new Walk();
    /** The latest end that can still fit, by lane. */
    let deadlines: Map<Lane<JobRecord>, number> | null = null;
    for (let job; (job = this.#nextFitting(queue, nowMillis, walk.after, deadlines)) !== null;) {
      const { actions } = this;
      if (!walk.pass(job)) continue;
      if (accept(job)) yield job;
      else if (this.#seating.reservations.of(job) === undefined) {
        const deadline = this.#seating.timelines.startBefore(nowMillis + job.lengthMillis);
        (deadlines ??= new Map()).set(job.lane!, deadline);
      }
      if (actions !== this.actions) deadlines = null;
    }
  }

  #nextFitting(
    queue: string | undefined,
    nowMillis: number,
    after: Position | null,
    deadlines: ReadonlyMap<Lane<JobRecord>, number> | null,
  ): JobRecord | null {
    const seating = this.#seating;
    let best: JobRecord | null = null;
    for (const lane of this.#lanesOf(queue)) {
      if (best !== null && isBefore(best, lane.head!)) continue;
      if (!seating.hasRoom(lane.parts, -Infinity)) continue;
      let longest = (deadlines?.get(lane) ?? Infinity) - nowMillis;
      for (let job; (job = lane.first(after, longest)) !== null;) {
        if (best !== null && isBefore(best, job)) break;
        const untilMillis = nowMillis + job.lengthMillis;
        if (seating.hasRoom(lane.parts, untilMillis)) {
          best = job;
          break;
        }
        // Rounding must not find the same job again.
        const shorter = job.lengthMillis * (1 - Number.EPSILON);
        longest = Math.min(seating.timelines.startBefore(untilMillis) - nowMillis, shorter);
      }
    }
    // The slots above exclude those of a job's own reservation.
    for (const job of seating.reservations.jobs) {
      if (job.lane === null || (queue !== undefined && job.queue !== queue)) continue;
      if ((after !== null && !isBefore(after, job)) || (best && isBefore(best, job))) continue;
      if (seating.hasRoom(seating.partsOf(job), -Infinity)) best = job;
    }
    return best;
  }

  #lanesOf(queue: string | undefined): readonly JobLane[] {
    if (queue === undefined) return this.#all;
    return [...this.#byQueue.get(queue)?.values() ?? []].filter(({ head }) => head !== null);
  }

  #dropEmptyLanes(): void {
    for (const [name, lanes] of this.#byQueue) {
      for (const [key, { head }] of lanes) if (head === null) lanes.delete(key);
      if (lanes.size === 0) this.#byQueue.delete(name);
    }
    this.#laneCount = this.#all.length;
  }
}
