/**
 * Preemptions whose evictions have not all been requested yet. Until then the preemptor is gated,
 * because another attempt could choose more victims elsewhere.
 * Source: the asynchronous preemption of Kubernetes v1.36 (preemption/executor.go).
 */

import type { PodRow } from "../rows/pod_row.ts";

export const WAITING_FOR_EVICTIONS = "waiting for the preemption for this pod to be finished";

const NONE: readonly string[] = [];

interface Preemption {
  /** The pod that room is made for. */
  readonly uid: string;
  /** Victims that were not terminating when it began. */
  readonly victims: readonly PodRow[];
  /** How many of them don't leave yet. */
  staying: number;
}

export class PendingEvictions {
  /** By the uid of the pod that room is made for. */
  readonly #preemptions = new Map<string, Preemption>();
  /** By the uid of a victim that doesn't leave yet. Several pods can choose the same victim. */
  readonly #byVictim = new Map<string, Set<Preemption>>();

  /** @returns whether there is anything to wait for: victims that don't leave already */
  begin(uid: string, victims: readonly PodRow[]): boolean {
    const staying = victims.filter(({ terminating }) => !terminating);
    if (staying.length === 0) return false;
    const preemption = { uid, victims: staying, staying: staying.length };
    this.#preemptions.set(uid, preemption);
    for (const victim of staying) {
      this.#byVictim.set(victim.uid, (this.#byVictim.get(victim.uid) ?? new Set()).add(preemption));
    }
    return true;
  }

  /** Records that a pod leaves. @returns the uids of the pods that wait no longer */
  leave(uid: string): readonly string[] {
    const preemptions = this.#byVictim.get(uid);
    if (preemptions === undefined) return NONE;
    this.#byVictim.delete(uid);
    const freed: string[] = [];
    for (const preemption of preemptions) {
      if (--preemption.staying > 0 || this.#preemptions.get(preemption.uid) !== preemption) {
        continue;
      }
      this.#preemptions.delete(preemption.uid);
      freed.push(preemption.uid);
    }
    return freed;
  }

  /**
   * Removes a preemption that has ended, or whose pod was deleted. @returns whether it was pending
   */
  end(uid: string): boolean {
    const preemption = this.#preemptions.get(uid);
    if (preemption === undefined) return false;
    this.#preemptions.delete(uid);
    for (const victim of preemption.victims) {
      const preemptions = this.#byVictim.get(victim.uid);
      preemptions?.delete(preemption);
      if (preemptions?.size === 0) this.#byVictim.delete(victim.uid);
    }
    return true;
  }
}
