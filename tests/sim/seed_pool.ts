/**
 * Many seeds on all processors. A seed's outcome is independent of the order in which threads
 * finish.
 */
import type { RunOptions } from "./run.ts";
import type { SeedResult } from "./seed_worker.ts";
import { ThreadClient } from "../../store/base/threads/requests.ts";

/**
 * Runs every option set once.
 * @param onResult called for each result; false stops handing out further runs
 */
export async function runPool(
  runs: Iterable<RunOptions>,
  options: { readonly threads: number; readonly onResult: (result: SeedResult) => boolean },
): Promise<void> {
  const queue = runs[Symbol.iterator]();
  let going = true;
  const work = async () => {
    using thread = new ThreadClient<RunOptions, SeedResult>(
      () => new Worker(new URL("./seed_worker.ts", import.meta.url), { type: "module" }),
      { keepsIdle: true },
    );
    while (going) {
      const { done, value } = queue.next();
      if (done) return;
      if (!options.onResult(await thread.request(value))) going = false;
    }
  };
  await Promise.all(Array.from({ length: options.threads }, work));
}
