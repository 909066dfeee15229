/** Runs the experiments of `balsa simulate`, prints their results and writes them to files. */
import { StartupError } from "../../machine/startup_error.ts";
import { compare } from "../simulation/analysis/compare.ts";
import { printOmissions } from "../workloads/describe_skipped.ts";
import type { EstimateFactors } from "../workloads/changes/estimates.ts";
import {
  runWorkloadExperiment,
  tasksOf,
  type WorkloadExperiment,
} from "../simulation/experiment.ts";
import { problemOf } from "../simulation/analysis/figures.ts";
import { formatTable } from "../report/format_table.ts";
import { KeptResults } from "./kept_results.ts";
import type { WorkloadSource } from "../workloads/load_workload.ts";
import { type LoadedInput, loadInput } from "../simulation/load_input.ts";
import { findModel } from "../simulation/model/load_model.ts";
import { findMoves, formatMoves } from "../simulation/analysis/moved.ts";
import { emptyClusterWarning } from "../workloads/changes/offered_load.ts";
import { findPolicySources } from "../simulation/policies/load_policy.ts";
import { joinSweeps, type Sweep } from "../simulation/policies/parameters.ts";
import { formatReplay } from "../workloads/recording/compare_replay.ts";
import { Progress } from "../simulation/progress.ts";
import {
  describePolicy,
  describeProgram,
  describeWorkload,
  type Provenance,
} from "../report/provenance.ts";
import { type ResultFiles, writePods, writeResults } from "../report/write_results.ts";
import type { RunResult } from "../simulation/run.ts";
import { checkWindows, type JobWindow } from "../workloads/changes/window.ts";
import { changeWorkload, type WorkloadChanges } from "../workloads/changes/workload_changes.ts";

export interface SimulateOptions extends ResultFiles, WorkloadChanges {
  readonly source: WorkloadSource;
  /** Table of quotas; absent or null = none. */
  readonly quotas?: string | null;
  /** File of a `WorkloadModel`; absent or null = none. */
  readonly model?: string | null;
  readonly demand: number | null;
  readonly scale: number;
  /** See `Sampling`. */
  readonly estimates?: EstimateFactors | null;
  readonly window?: JobWindow | null;
  /** File for the times of each pod; absent or null = none. */
  readonly podsCsv?: string | null;
  /** Number of pods to explain that the first two policies place differently; null = none. */
  readonly moved: number | null;
  /** File to save results to and resume from; null = none. */
  readonly resume: string | null;
  readonly policies: readonly string[];
  readonly parameters?: readonly Sweep[];
  readonly seeds: readonly number[];
  /**
   * True if controllers act on the objects of the source; `durationSeconds` limits a
   * run.
   */
  readonly controllers?: boolean;
  readonly durationSeconds?: number | null;
  /**
   * Shows all metrics, with effect sizes; otherwise those that are 0 for every policy are omitted.
   */
  readonly isFull?: boolean;
  /** The command line, for reproducing the results. */
  readonly command: string;
}

/**
 * @returns the exit code: 1 if the results of a policy are not valid
 * Errors: rejects with StartupError, TextFileError, ApiError.
 */
export async function simulate(options: SimulateOptions): Promise<0 | 1> {
  const policies = await findPolicySources(options.policies, joinSweeps(options.parameters ?? []));
  if (options.moved !== null && policies.length < 2) {
    throw new StartupError(
      "--moved compares two policies; set them with --policy default,best-fit",
    );
  }
  if (options.podsCsv && options.resume !== null) {
    throw new StartupError("--pods-csv can't be combined with --resume, which keeps no pods");
  }
  const { workload: loaded, skipped, cluster } = await load(options);
  const workload = changeWorkload(loaded, options);
  printOmissions(workload, skipped);
  if (options.demand !== null && !workload.nodes.some(({ gpus }) => gpus !== undefined)) {
    throw new StartupError(
      "--demand is a percentage of the GPUs, but no node of the workload has any",
    );
  }
  const overlap = options.window && checkWindows(workload, options.window, options.seeds);
  if (overlap) console.error(`warning: ${overlap}`);
  const experiment: WorkloadExperiment = {
    trace: workload,
    policies,
    seeds: options.seeds,
    demandPercent: options.demand,
    scale: options.scale,
    estimates: options.estimates,
    window: options.window,
    ...options.model && { model: await findModel(options.model) },
    hasPodTimes: Boolean(options.podsCsv),
    ...(cluster && { cluster }),
  };
  const kept = options.resume === null ? null : await resume(options.resume, experiment);
  const progress = new Progress(tasksOf(experiment).length);
  const runs = await runWorkloadExperiment(
    experiment,
    navigator.hardwareConcurrency,
    (done) => progress.show(done),
    kept,
    (runs) => progress.showRunning(runs),
  );
  progress.end();
  for (const problem of problemsOf(runs)) console.error(problem);
  const replay = runs.find((run) => run.replay)?.replay;
  if (replay) console.error(formatReplay(replay, workload.pods.length).join("\n"));
  const empty = emptyClusterWarning(workload, options.scale, runs, "--load 0.9");
  if (empty !== "") console.error(`warning: ${empty}`);
  if (options.podsCsv) await writePods(options.podsCsv, runs, experiment);
  const moves = options.moved === null ? null : await findMoves(experiment, runs, options.moved);
  const { command } = options;
  const { assumptions } = workload;
  const skippedRows = skipped.length;
  const provenance = (options.json ?? options.html) === null
    ? undefined
    : await provenanceOf(options, experiment, skippedRows);
  await writeResults(options, { runs, skippedRows, assumptions, command, moves, provenance });
  console.log(formatTable(compare(runs), options.isFull));
  if (moves !== null) console.log(`\n${formatMoves(moves)}`);
  return runs.some((run) => problemOf(run) !== "") ? 1 : 0;
}

async function resume(path: string, experiment: WorkloadExperiment): Promise<KeptResults> {
  const kept = await KeptResults.open(path, experiment);
  if (kept.outdated > 0) {
    console.error(
      `note: ${path} has runs of other inputs or another release (${kept.outdated}); they are repeated`,
    );
  }
  return kept;
}

async function provenanceOf(
  { source, quotas }: SimulateOptions,
  experiment: WorkloadExperiment,
  skippedRows: number,
): Promise<Provenance> {
  const settings = experiment.cluster && { controllers: true };
  const workload = { ...experiment, name: "workload", source, quotas, skippedRows, settings };
  return {
    program: await describeProgram(),
    policies: await Promise.all(experiment.policies.map(describePolicy)),
    workloads: [await describeWorkload(workload)],
  };
}

/** Errors: rejects with StartupError, TextFileError, ApiError. */
function load(options: SimulateOptions): Promise<LoadedInput> {
  return loadInput(options, {
    "--quotas": options.quotas,
    "--demand": options.demand,
    "--scale": options.scale !== 1,
    "--moved": options.moved,
    "--model": options.model,
    "--load": options.load,
    "--estimates": options.estimates,
    "--window": options.window,
    "--pods-csv": options.podsCsv,
    "--on-eviction": options.onEviction,
    "--checkpoint-every": options.checkpointEvery,
    "--checkpoint-cost": options.checkpointCost,
    "--start-cost": options.startCost,
    "--restart-cost": options.restartCost,
    "--migration-cost": options.migrationCost,
  });
}

/** Problems of policies and controllers, without duplicates. */
function problemsOf(runs: readonly RunResult[]): string[] {
  const failed = runs.filter((run) => problemOf(run) !== "");
  const lines = failed.map((run) =>
    [
      run.policy,
      `policy ${run.policy} failed, its results are not valid: ${problemOf(run)}`,
    ] as const
  );
  // Pods have other names in each run, their controllers don't.
  const warnings = runs.flatMap(({ warnings = [] }) => warnings)
    .map((line) => [line.slice(0, line.indexOf(": ")), line] as const);
  return [...new Map([...lines, ...warnings]).values()];
}
