/** A thread that runs seeds one after the other. */
import type { CoverageData } from "./coverage.ts";
import { type RunOptions, runSeed } from "./run.ts";
import { serveRequests } from "../../store/base/threads/requests.ts";

/** A thread's report on one run. */
export interface SeedResult {
  readonly seed: number;
  readonly coverage: CoverageData;
  /** Null when every check held. */
  readonly failure: { readonly problem: string; readonly replay: string } | null;
}

serveRequests(async (options: RunOptions): Promise<SeedResult> => {
  const outcome = await runSeed(options);
  return {
    seed: options.seed,
    coverage: outcome.coverage.toData(),
    failure: outcome.kind === "failed"
      ? { problem: outcome.problem, replay: outcome.replay }
      : null,
  };
});
