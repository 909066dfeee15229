/**
 * PURE. The history of pods that controllers created: creation, binding and end. As in a run without
 * controllers, a preempted pod and its replacement count as one pod that starts over.
 */
import type { Pod } from "../../../api/types.ts";
import { isEvicted, isFinished } from "../../../kube_scheduler/encode.ts";

/** The part of a history that a replacement continues. */
interface Times {
  readonly arrivalMillis: number;
  /** The arrival, or the last preemption. */
  readonly pendingMillis: number;
  /** Its index in `waitedMillis`; absent = it has never started. */
  waitedAt?: number;
}

interface Past extends Times {
  isPlaced: boolean;
  isOver: boolean;
  isEvicted: boolean;
}

export class PodHistory {
  /** From each pod's arrival to its binding, and from each preemption to the next binding. */
  readonly waitedMillis: number[] = [];
  /** From the arrival of a pod to its end, for those that completed. */
  readonly completedMillis: number[] = [];
  /** Pods evicted for ones with a higher priority. */
  preemptions = 0;
  /** Number of pods so far. */
  count = 0;
  /** Number of pending pods. */
  unplaced = 0;
  readonly #pods = new Map<string, Past>();
  /** Preempted pods without a replacement, by the uid of their controller. */
  readonly #preempted = new Map<string, Times[]>();

  /** @returns whether anything changed */
  observe(pod: Pod, nowMillis: number): boolean {
    const uid = pod.metadata.uid!;
    const owner = pod.metadata.ownerReferences?.find(({ controller }) => controller)?.uid ?? "";
    let past = this.#pods.get(uid);
    const isNew = past === undefined;
    if (past === undefined) {
      const replaced = this.#preempted.get(owner)?.shift();
      const times = replaced ?? { arrivalMillis: nowMillis, pendingMillis: nowMillis };
      past = { ...times, isPlaced: false, isOver: false, isEvicted: false };
      this.#pods.set(uid, past);
      if (replaced === undefined) this.count++;
      this.unplaced++;
    }
    const before = { ...past };
    if (!past.isPlaced && pod.spec.nodeName) {
      past.isPlaced = true;
      this.unplaced--;
      past.waitedAt ??= this.waitedMillis.push(0) - 1;
      this.waitedMillis[past.waitedAt] += nowMillis - past.pendingMillis;
    }
    if (!past.isEvicted && isEvicted(pod)) {
      past.isEvicted = true;
      this.preemptions++;
      if (owner !== "" && !this.#preempted.has(owner)) this.#preempted.set(owner, []);
      this.#preempted.get(owner)?.push({ ...past, pendingMillis: nowMillis });
    }
    if (!past.isOver && isFinished(pod)) {
      past.isOver = true;
      // A deleted pod did not complete.
      if (pod.metadata.deletionTimestamp === undefined) {
        this.completedMillis.push(nowMillis - past.arrivalMillis);
      }
    }
    return isNew || past.isPlaced !== before.isPlaced || past.isOver !== before.isOver;
  }

  /**
   * A pod was deleted.
   * @returns whether it had not ended before
   */
  forget(uid: string): boolean {
    const past = this.#pods.get(uid);
    if (past?.isPlaced === false) this.unplaced--;
    this.#pods.delete(uid);
    return past?.isOver === false;
  }
}
