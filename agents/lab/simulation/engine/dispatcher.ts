/** The boundary between a run and the code that gives its pods their nodes. */
import type { JobSettings, PodRow, Power, Profile, Scheduler } from "../../../../scheduler/mod.ts";
import type { Workload } from "../../workload.ts";

/** V8 caches decimal strings of numbers, which makes them slower as keys. */
export function uidOf(at: number): string {
  return at.toString(36);
}

export function indexOf(uid: string): number {
  return parseInt(uid, 36);
}

/** A dispatcher reads the run through it, and reports its decisions. `at` is a pod's index. */
export interface RunPort {
  readonly workload: Workload;
  readonly scheduler: Scheduler;
  readonly profile: Profile;
  rowOf(at: number): PodRow;
  arrivalOf(at: number): number;
  /** @returns the pods of its job that have not ended */
  jobOf(at: number): readonly number[];
  start(at: number, nowMillis: number, nodeName: string): void;
  /** The pod loses its node, and is pending again. @param lostMillis default: all since its start */
  interrupt(at: number, nowMillis: number, isEviction: boolean, lostMillis?: number): void;
  /** A victim with `graceMillis` begins to terminate. */
  beginGrace(at: number, nowMillis: number): void;
  /** Replaces the time at which a pod ends; Infinity = none. */
  setEnd(at: number, endMillis: number): void;
  /** The policy rejects a pending job for good. `schedule` is called again at the same time. */
  dropJob(job: readonly number[], nowMillis: number): void;
  configure(job: readonly number[], settings: JobSettings, nowMillis: number): void;
  setPower(nodeName: string, power: Power, nowMillis: number): void;
}

/** The events of a run that are due. Each call passes its events to the dispatcher. */
export interface DueEvents {
  /** Applies one change of a node. @returns false if none is due */
  changeNode(nowMillis: number): boolean;
  /** @returns false if no pod ends now */
  endPods(nowMillis: number): boolean;
  /** True if these ends have released jobs: from a quota, or from their dependencies. */
  readonly hasReleased: boolean;
  /** Submits the jobs that a quota has released; the others arrive after `takeEvents`. */
  release(nowMillis: number): void;
  /**
   * The next pod of the workload arrives after `takeEvents`, unless it still waits for another.
   * @returns its index; -1 if none is due
   */
  markArrival(nowMillis: number): number;
  /** Lets the policy decide. The run does that after each `takeEvents`. */
  decideNow(nowMillis: number): void;
}

/** A pod that is pending although it fits. Both texts are "" if there is none. */
export interface Overlooked {
  /** The results are wrong. */
  readonly problem: string;
  /** The policy might have wanted that. */
  readonly warning: string;
}

export interface Dispatcher {
  /** The next time for which `schedule` is requested; Infinity = none. */
  readonly wakeMillis: number;
  /** The number of evictions, with one for all pods of a gang. */
  readonly evictedJobs: number;
  /** Takes as many of the due events as the policy gets in one decision, and at least one. */
  takeEvents(due: DueEvents, nowMillis: number): void;
  /** @param job a pod, or all pods of a gang */
  submit(job: readonly number[], nowMillis: number): void;
  /** A pod with `lifeMillis` can end while it is pending. */
  end(at: number, nowMillis: number): void;
  /** @param lost the pods that ran on the node, if it was removed */
  nodeChanged(name: string, lost: readonly PodRow[], nowMillis: number): void;
  /** @returns an error of the policy that ends the run, "" = none */
  schedule(nowMillis: number): string;
  /** @param running the running pods of a job @param speed its work per time */
  setSpeed(running: readonly number[], speed: number, nowMillis: number): void;
  /** @returns the work of a running pod's job */
  doneMillis(at: number, nowMillis: number): number;
  /** @returns the time at which it will have done an amount of work, at its current speed */
  reachMillis(at: number, workMillis: number): number;
  /** Evaluates pending pods again, without any cache. */
  findOverlooked(when: "meanwhile" | "atEnd"): Overlooked;
}
