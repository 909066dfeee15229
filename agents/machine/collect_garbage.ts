/** Runs V8's garbage collector, which by itself lets garbage grow to several times the live heap. */
import { getBuiltinModule } from "node:process";

let collect: ((options: object) => void) | undefined;

/** @param flavor "last-resort" also shrinks the heap */
export function collectGarbage(flavor: "regular" | "last-resort" = "regular"): void {
  if (collect === undefined) {
    getBuiltinModule("node:v8").setFlagsFromString("--expose-gc");
    collect = getBuiltinModule("node:vm").runInNewContext("gc");
  }
  collect!({ type: "major", execution: "sync", flavor });
}

/**
 * A collection blocks the thread for a time in proportion to the live heap, so it has to be rare.
 * @returns a function that collects if the heap has doubled and grown by `minBytes`, since its first
 * call or its last collection
 */
export function garbageLimit(minBytes: number): () => void {
  let liveBytes: number | undefined;
  return () => {
    const { heapUsed } = Deno.memoryUsage();
    liveBytes ??= heapUsed;
    if (heapUsed < liveBytes + Math.max(liveBytes, minBytes)) return;
    collectGarbage();
    liveBytes = Deno.memoryUsage().heapUsed;
  };
}
