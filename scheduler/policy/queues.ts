/**
 * The pending jobs of a policy, in named queues. Each queue has a lane for each kind of job, and
 * finding the next job costs a constant time per lane, however many jobs the lanes have.
 */
import type { JobRecord, Part } from "./job.ts";
import { isBefore, Lane, type Position } from "./lane.ts";
import { keyOf } from "./parts.ts";
import type { Seating } from "./seating.ts";

class JobLane extends Lane<JobRecord> {
  readonly key: string;
  readonly queue: string;
  readonly parts: readonly Part[];

  constructor(key: string, queue: string, parts: readonly Part[]) {
    super();
    this.key = key;
    this.queue = queue;
    this.parts = parts;
  }

  /** True if its jobs would fit if no job ran. */
  get isViable(): boolean {
    for (const { room, pods } of this.parts) if (room.emptyTotal < pods.length) return false;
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

const NO_LANES: ReadonlySet<JobLane> = new Set();

export class Queues {
  /** Counts actions, which can make a rejected job fit. */
  actions = 0;
  readonly #seating: Seating;
  readonly #all = new Set<JobLane>();
  readonly #byQueue = new Map<string, Map<string, JobLane>>();

  constructor(seating: Seating) {
    this.#seating = seating;
  }

  add(job: JobRecord): void {
    let lanes = this.#byQueue.get(job.queue);
    if (lanes === undefined) this.#byQueue.set(job.queue, lanes = new Map());
    const key = keyOf(job.whole) + job.profile.schedulerName;
    let lane = lanes.get(key);
    if (lane === undefined) {
      lanes.set(key, lane = new JobLane(key, job.queue, this.#seating.partsOf(job)));
      this.#all.add(lane);
    }
    lane.add(job);
    job.lane = lane;
  }

  remove(job: JobRecord): void {
    const lane = job.lane as JobLane | null;
    if (lane === null) return;
    lane.remove(job);
    job.lane = null;
    if (lane.head !== null) return;
    this.#all.delete(lane);
    const lanes = this.#byQueue.get(lane.queue)!;
    lanes.delete(lane.key);
    if (lanes.size === 0 && lane.queue !== "") this.#byQueue.delete(lane.queue);
  }

  /** Changes the rank and the queue of a job, which can be in any state. */
  move(job: JobRecord, { rank, rest }: Omit<Position, "id">, queue: string): void {
    const isQueued = job.lane !== null;
    this.remove(job);
    job.rank = rank;
    job.rest = rest;
    job.queue = queue;
    if (isQueued) this.add(job);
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
      if ((best !== null && isBefore(best, lane.head!)) || hidden.has(lane)) continue;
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

  #lanesOf(queue: string | undefined): Iterable<JobLane> {
    return queue === undefined ? this.#all : this.#byQueue.get(queue)?.values() ?? NO_LANES;
  }
}
