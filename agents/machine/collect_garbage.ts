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
