/** Raises the verbosity of a test's own process. */
import { setVerbosity } from "../../store/base/verbosity.ts";

/** Lasts until the end of the block: `using _ = verbosityOf(2)`. */
export function verbosityOf(level: number): Disposable {
  setVerbosity(level);
  return { [Symbol.dispose]: () => setVerbosity(0) };
}
