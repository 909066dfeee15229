/**
 * Stores the results of finished runs in a file, one per line, so that an interrupted experiment
 * can be resumed.
 */
import { fileProblem } from "../../machine/text_file.ts";
import { StartupError } from "../../machine/startup_error.ts";
import type { Task, WorkloadExperiment } from "./experiment.ts";
import type { RunResult } from "./run.ts";
import { describeTrace } from "./trace_command/describe.ts";

/**
 * In each line. Runs without it chose their victims regardless of start times. Those with 2 replayed
 * recordings without their first nodes and deletions.
 */
const METHOD = 3;

type KeptRun = RunResult & { readonly method?: number };

export class KeptResults {
  /** The number of runs that are repeated because this release can give other results. */
  readonly outdated: number;
  readonly #path: string;
  readonly #results: ReadonlyMap<string, RunResult>;

  private constructor(path: string, results: readonly KeptRun[], experiment: WorkloadExperiment) {
    this.#path = path;
    const current = results.filter((result) => isCurrent(result, experiment));
    this.#results = new Map(current.map(({ method: _, ...result }) => [keyOf(result), result]));
    this.outdated = new Set(results.map(keyOf)).size - this.#results.size;
  }

  /** Errors: rejects with StartupError if the file belongs to another experiment. */
  static async open(path: string, experiment: WorkloadExperiment): Promise<KeptResults> {
    const head = JSON.stringify({ experiment: await fingerprintOf(experiment) });
    try {
      const text = await Deno.readTextFile(path).catch((error) => {
        if (error instanceof Deno.errors.NotFound) return "";
        throw error;
      });
      // An incomplete last line, from an interrupted write, is ignored, and its task runs again.
      const whole = text.slice(0, text.lastIndexOf("\n") + 1);
      const [first, ...lines] = whole.split("\n").filter((line) => line !== "");
      if (text !== "" && first !== head) {
        throw new StartupError(`--resume ${path} belongs to another experiment; name a new file`);
      }
      await Deno.writeTextFile(path, whole || `${head}\n`);
      return new KeptResults(path, lines.map((line) => JSON.parse(line)), experiment);
    } catch (error) {
      if (error instanceof StartupError) throw error;
      throw new StartupError(`--resume ${path}: ${fileProblem(error as Error)}`);
    }
  }

  find({ policy, seed }: Task): RunResult | undefined {
    return this.#results.get(keyOf({ policy: policy.name, seed }));
  }

  async add(result: RunResult): Promise<void> {
    const line = JSON.stringify({ ...result, method: METHOD });
    await Deno.writeTextFile(this.#path, `${line}\n`, { append: true });
  }
}

/** False for a run of an earlier release that preempted, or that lacks newer metrics. */
function isCurrent(
  { means, jobs, method, preemptions }: KeptRun,
  experiment: WorkloadExperiment,
): boolean {
  const hasJobs = experiment.demandPercent === null;
  if (method !== METHOD && experiment.trace.isRecorded) return false;
  if (method === undefined && preemptions > 0) return false;
  return means.gpuFragmented !== undefined && (jobs !== undefined || !hasJobs);
}

function keyOf({ policy, seed }: Pick<RunResult, "policy" | "seed">): string {
  return `${seed} ${policy}`;
}

/**
 * Hash of the parameters that affect the results, except seeds and policies, which can be added
 * later.
 */
async function fingerprintOf(experiment: WorkloadExperiment): Promise<string> {
  const { trace, policies, demandPercent, scale, cluster, estimates, model, window } = experiment;
  const own = await Promise.all(
    policies.filter(({ kind }) => kind !== "builtIn").map(async (source) =>
      source.kind === "module"
        ? await Deno.readTextFile(new URL(source.url))
        : { ...source, path: undefined }
    ),
  );
  const ownColumns = trace.pods.flatMap(({ labels }) => labels ? [labels] : []);
  const text = JSON.stringify([
    describeTrace(trace),
    own,
    demandPercent,
    scale,
    ...cluster ? [cluster] : [],
    ...trace.quotas ? [[...trace.quotas]] : [],
    ...trace.costs ? [trace.costs] : [],
    ...estimates ? [estimates] : [],
    ...window ? [window] : [],
    ...model ? [await Deno.readTextFile(model.path), trace.nodes.map((it) => it.labels)] : [],
    ...ownColumns.length > 0 ? [ownColumns] : [],
  ]);
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(text));
  return new Uint8Array(hash).toHex();
}
