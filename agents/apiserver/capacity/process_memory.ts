/** Measures the memory of this process against its nearest limit, and frees its garbage. */
import { collectGarbage } from "../../machine/collect_garbage.ts";
import { type MemoryLimit, readHeapLimit, readMemoryUsage } from "../../machine/memory_limit.ts";
import { trimFreedMemory } from "../../../store/base/deno/returned_memory.ts";
import type { MemoryUsage } from "./plan_shortage.ts";

/** A smaller heap is below every limit with which a server starts; `node:v8` is not loaded for it. */
const SMALL_HEAP_BYTES = 80 * 1024 * 1024;

export interface ProcessMemory {
  /** Includes garbage. */
  measure(): MemoryUsage;
  /** Collects all garbage, and returns the memory to the kernel. Blocks the thread meanwhile. */
  collect(): void;
}

/**
 * @param readLimit called again now and then, as the limit of a cgroup can change
 * @param collectOthers collects the garbage of other threads
 */
export function processMemory(
  readLimit: () => MemoryLimit,
  collectOthers: () => void,
): ProcessMemory {
  let heapLimit: number | undefined;
  return {
    measure() {
      const limit = readLimit();
      const of = limit.cgroup === null ? "machine" : "cgroup";
      const whole = { of, usedBytes: readMemoryUsage(limit), limitBytes: limit.bytes } as const;
      const { heapUsed } = Deno.memoryUsage();
      if (heapUsed < SMALL_HEAP_BYTES) return whole;
      heapLimit ??= readHeapLimit();
      const isNearer = heapUsed / heapLimit > whole.usedBytes / whole.limitBytes;
      return isNearer ? { of: "heap", usedBytes: heapUsed, limitBytes: heapLimit } : whole;
    },
    collect() {
      // V8 does not know the cgroup's limit.
      collectGarbage("last-resort");
      collectOthers();
      trimFreedMemory();
    },
  };
}
