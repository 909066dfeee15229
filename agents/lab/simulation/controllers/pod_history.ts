/** PURE. The history of pods that controllers created: creation, binding and end. */
import type { Pod } from "../../../api/types.ts";
import { isEvicted, isFinished } from "../../../kube_scheduler/encode.ts";

interface Past {
  readonly arrivalMillis: number;
  isPlaced: boolean;
  isOver: boolean;
  isEvicted: boolean;
}

export class PodHistory {
  /** From each pod's arrival to its binding. */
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

  /** @returns whether anything changed */
  observe(pod: Pod, nowMillis: number): boolean {
    const uid = pod.metadata.uid!;
    let past = this.#pods.get(uid);
    const isNew = past === undefined;
    if (past === undefined) {
      past = { arrivalMillis: nowMillis, isPlaced: false, isOver: false, isEvicted: false };
      this.#pods.set(uid, past);
      this.count++;
      this.unplaced++;
    }
    const before = { ...past };
    if (!past.isPlaced && pod.spec.nodeName) {
      past.isPlaced = true;
      this.unplaced--;
      this.waitedMillis.push(nowMillis - past.arrivalMillis);
    }
    if (!past.isEvicted && isEvicted(pod)) {
      past.isEvicted = true;
      this.preemptions++;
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
