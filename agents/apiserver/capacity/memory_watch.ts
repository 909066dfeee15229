/**
 * Detects memory pressure. A measurement includes garbage, so a level rises only after a collection
 * has confirmed it. Collections block the thread, and are therefore rationed.
 */
import { MEMORY_SHARES, memoryShortage, type MemoryUsage, type Shortage } from "./plan_shortage.ts";
import type { ProcessMemory } from "./process_memory.ts";

/** Growth since the last collection after which the next one is due, as a part of the limit. */
const GROWTH_SHARE = 0.04;
/**
 * Pause after a collection, as a multiple of its duration, while memory grows; while writes are
 * rejected, to notice deletions; and while there is only a warning.
 */
const PAUSE_FACTORS = { growing: 4, full: 10, near: 100 } as const;
const MIN_PAUSE_MILLIS = { full: 3_000, near: 60_000 } as const;
/** Below this part of the limit, decoding every stored object can't exhaust the memory. */
const SAFE_START_SHARE = 0.4;

export interface MemoryWatchDeps {
  readonly memory: ProcessMemory;
  /** Monotonic. */
  readonly nowMillis: () => number;
  /** Frees history and caches. */
  readonly shed: () => void;
}

export class MemoryWatch {
  readonly #deps: MemoryWatchDeps;
  #shortage: Shortage | null = null;
  #share = 0;
  /** The lowest share since the last collection. */
  #lowShare = 0;
  #collected = { endMillis: -Infinity, millis: 0 };

  constructor(deps: MemoryWatchDeps) {
    this.#deps = deps;
  }

  get shortage(): Shortage | null {
    return this.#shortage;
  }

  /** The part of the nearest limit that was in use at the last `check`. */
  get share(): number {
    return this.#share;
  }

  /**
   * Frees the garbage that loading the store has left. The controllers decode all objects next, which
   * can double the memory between two checks.
   */
  collectAfterStart(): void {
    this.#measure();
    if (this.#share >= SAFE_START_SHARE) this.#deps.memory.collect();
  }

  check(): void {
    let usage = this.#measure();
    const isDue = this.#isDue();
    if (isDue) usage = this.#collect();
    const found = memoryShortage(usage, this.#shortage?.level ?? null);
    if (isDue || rankOf(found) < rankOf(this.#shortage)) this.#shortage = found;
  }

  #isDue(): boolean {
    const share = this.#share;
    const level = this.#shortage?.level;
    if (level === undefined && share < MEMORY_SHARES.near) return false;
    const { endMillis, millis } = this.#collected;
    const pause = this.#deps.nowMillis() - endMillis;
    if (share >= this.#lowShare + GROWTH_SHARE) {
      // The process must not reach its limit during the pause.
      if (share >= MEMORY_SHARES.critical || pause >= PAUSE_FACTORS.growing * millis) return true;
    }
    const kind = share < MEMORY_SHARES.full && (level ?? "near") === "near" ? "near" : "full";
    return pause >= Math.max(MIN_PAUSE_MILLIS[kind], PAUSE_FACTORS[kind] * millis);
  }

  #collect(): MemoryUsage {
    const { memory, nowMillis, shed } = this.#deps;
    const startMillis = nowMillis();
    const wasShort = this.#shortage !== null;
    if (wasShort) shed();
    memory.collect();
    let usage = this.#measure();
    if (!wasShort && this.#share >= MEMORY_SHARES.near) {
      shed();
      memory.collect();
      usage = this.#measure();
    }
    this.#lowShare = this.#share;
    this.#collected = { endMillis: nowMillis(), millis: nowMillis() - startMillis };
    return usage;
  }

  #measure(): MemoryUsage {
    const usage = this.#deps.memory.measure();
    this.#share = usage.usedBytes / usage.limitBytes;
    this.#lowShare = Math.min(this.#lowShare, this.#share);
    return usage;
  }
}

function rankOf(shortage: Shortage | null): number {
  return shortage === null ? -1 : MEMORY_SHARES[shortage.level];
}
