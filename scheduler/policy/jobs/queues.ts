/**
 * The pending jobs of a policy, in named queues. Each queue has a class for each kind of job, and
 * finding the next job costs a constant time per class, however many jobs the classes have.
 */
import type { JobRecord, Part } from "./job.ts";
import { isBefore, JobClass, type Position } from "./job_class.ts";
import { keyOf } from "./parts.ts";
import type { Allocator } from "../allocation/allocator.ts";

class PendingClass extends JobClass<JobRecord> {
  /** Its position among the classes with jobs. */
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
      if (parts[i].capacity.emptyTotal < parts[i].pods.length) return false;
    }
    return true;
  }
}

/** An iteration over jobs, which can change meanwhile. It returns no job twice. */
class Iteration {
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

const MAX_EMPTY_CLASSES = 256;
const NO_CLASSES: ReadonlySet<PendingClass> = new Set();

export class Queues {
  /** Counts actions, which can make a rejected job fit. */
  actions = 0;
  readonly #allocator: Allocator;
  /** Classes with jobs, in no order. */
  readonly #all: PendingClass[] = [];
  /** Includes empty classes, which are dropped when there are too many. */
  readonly #byQueue = new Map<string, Map<string, PendingClass>>();
  #classCount = 0;

  constructor(allocator: Allocator) {
    this.#allocator = allocator;
  }

  add(job: JobRecord): void {
    if (this.#classCount > 2 * this.#all.length + MAX_EMPTY_CLASSES) this.#dropEmptyClasses();
    let classes = this.#byQueue.get(job.queue);
    if (classes === undefined) this.#byQueue.set(job.queue, classes = new Map());
    const key = keyOf(job.whole, job.profile.schedulerName);
    let jobClass = classes.get(key);
    if (jobClass === undefined) {
      classes.set(key, jobClass = new PendingClass(this.#allocator.partsOf(job)));
      this.#classCount++;
    }
    if (jobClass.head === null) jobClass.index = this.#all.push(jobClass) - 1;
    jobClass.add(job);
    job.jobClass = jobClass;
  }

  remove(job: JobRecord): void {
    const jobClass = job.jobClass as PendingClass | null;
    if (jobClass === null) return;
    jobClass.remove(job);
    job.jobClass = null;
    if (jobClass.head !== null) return;
    const last = this.#all.pop()!;
    if (last === jobClass) return;
    last.index = jobClass.index;
    this.#all[last.index] = last;
  }

  /** Changes the rank and the queue of a job, which can be in any state. */
  move(job: JobRecord, { rank, rest }: Omit<Position, "id">, queue: string): void {
    const jobClass = job.jobClass;
    const isMoved = jobClass !== null && queue !== job.queue;
    if (isMoved) this.remove(job);
    else jobClass?.remove(job);
    job.rank = rank;
    job.rest = rest;
    job.queue = queue;
    if (isMoved) this.add(job);
    else jobClass?.add(job);
  }

  names(): string[] {
    return [...this.#byQueue.keys()].filter((name) => this.first(name) !== null).sort();
  }

  /** The first job of each class, also of those that never fit. */
  heads(): JobRecord[] {
    return Array.from(this.#all, ({ head }) => head!);
  }

  first(queue?: string, after: Position | null = null, hidden = NO_CLASSES): JobRecord | null {
    let best: JobRecord | null = null;
    for (const jobClass of this.#classesOf(queue)) {
      if (
        (best !== null && isBefore(best, jobClass.head!)) ||
        (hidden.size > 0 && hidden.has(jobClass))
      ) {
        continue;
      }
      const job = jobClass.first(after);
      if (job !== null && (best === null || isBefore(job, best)) && jobClass.isViable) best = job;
    }
    return best;
  }

  /** @param skipsEqual true if a job that stays pending hides the rest of its class */
  *inOrder(queue: string | undefined, skipsEqual: boolean): Generator<JobRecord> {
    const iteration = new Iteration();
    const hidden = new Set<PendingClass>();
    for (let job; (job = this.first(queue, iteration.after, hidden)) !== null;) {
      const jobClass = job.jobClass as PendingClass;
      if (!iteration.pass(job)) continue;
      yield job;
      if (skipsEqual && job.jobClass === jobClass) hidden.add(jobClass);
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
    const iteration = new Iteration();
    /** The latest end that can still fit, by class. */
    let deadlines: Map<JobClass<JobRecord>, number> | null = null;
    for (
      let job;
      (job = this.#nextFitting(queue, nowMillis, iteration.after, deadlines)) !== null;
    ) {
      const { actions } = this;
      if (!iteration.pass(job)) continue;
      if (accept(job)) yield job;
      else if (this.#allocator.reservations.of(job) === undefined) {
        const deadline = this.#allocator.timelines.startBefore(nowMillis + job.lengthMillis);
        (deadlines ??= new Map()).set(job.jobClass!, deadline);
      }
      if (actions !== this.actions) deadlines = null;
    }
  }

  #nextFitting(
    queue: string | undefined,
    nowMillis: number,
    after: Position | null,
    deadlines: ReadonlyMap<JobClass<JobRecord>, number> | null,
  ): JobRecord | null {
    const allocator = this.#allocator;
    let best: JobRecord | null = null;
    for (const jobClass of this.#classesOf(queue)) {
      if (best !== null && isBefore(best, jobClass.head!)) continue;
      if (!allocator.hasCapacity(jobClass.parts, -Infinity)) continue;
      let longest = (deadlines?.get(jobClass) ?? Infinity) - nowMillis;
      for (let job; (job = jobClass.first(after, longest)) !== null;) {
        if (best !== null && isBefore(best, job)) break;
        const untilMillis = nowMillis + job.lengthMillis;
        if (allocator.hasCapacity(jobClass.parts, untilMillis)) {
          best = job;
          break;
        }
        // Rounding must not find the same job again.
        const shorter = job.lengthMillis * (1 - Number.EPSILON);
        longest = Math.min(allocator.timelines.startBefore(untilMillis) - nowMillis, shorter);
      }
    }
    // The slots above exclude those of a job's own reservation.
    for (const job of allocator.reservations.jobs) {
      if (job.jobClass === null || (queue !== undefined && job.queue !== queue)) continue;
      if ((after !== null && !isBefore(after, job)) || (best && isBefore(best, job))) continue;
      if (allocator.hasCapacity(allocator.partsOf(job), -Infinity)) best = job;
    }
    return best;
  }

  #classesOf(queue: string | undefined): readonly PendingClass[] {
    if (queue === undefined) return this.#all;
    return [...this.#byQueue.get(queue)?.values() ?? []].filter(({ head }) => head !== null);
  }

  #dropEmptyClasses(): void {
    for (const [name, classes] of this.#byQueue) {
      for (const [key, { head }] of classes) if (head === null) classes.delete(key);
      if (classes.size === 0) this.#byQueue.delete(name);
    }
    this.#classCount = this.#all.length;
  }
}
