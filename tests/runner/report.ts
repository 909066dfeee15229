/** Prints the progress of a run of the checks, and each failure as soon as it occurs. */
import { TIERS } from "../tiers.ts";
import { type Run, runDeno } from "./deno_process.ts";
import { recordFailure } from "./failures.ts";
import type { Job } from "./jobs.ts";
import { type JobRun, runJob } from "./run_job.ts";

const CAUSE = { lines: 16, columns: 240 } as const;
/** The first run downloads the packages. */
const STEP_DEADLINE_SECONDS = 1200;

export class Report {
  readonly #started = performance.now();
  readonly #steps = { passed: 0, failed: 0 };
  readonly #runs: JobRun[] = [];
  /** The beginning of each failure's errors. */
  readonly #causes: string[] = [];
  /** The number of jobs that will run; 0 = unknown. */
  planned = 0;
  /** Called with each job, or the name of each step, when it has ended. */
  onResult: (subject: Job | string, hasPassed: boolean) => void = () => {};

  get seconds(): number {
    return (performance.now() - this.#started) / 1000;
  }

  say(line: string): void {
    console.log(`[${this.seconds.toFixed(1).padStart(6)} s] ${line}`);
  }

  /** Runs a subcommand of deno, such as `lint`. @returns true if it succeeded */
  async step(name: string, args: readonly string[]): Promise<boolean> {
    const run = await runDeno(args, { deadlineSeconds: STEP_DEADLINE_SECONDS });
    this.#steps[run.success ? "passed" : "failed"]++;
    if (run.success) this.say(`ok   ${name} (${formatCost(run)})`);
    else this.#fail(name, run);
    this.onResult(name, run.success);
    return run.success;
  }

  /** Runs a job. A skipped test counts as a failure. @param isShown also prints its output */
  async run(job: Job, isShown = false): Promise<void> {
    const run = await runJob(job, isShown);
    const count = this.#runs.push(run);
    const progress = this.planned === 0 ? "" : `${count}/${this.planned} `;
    const hasPassed = run.success && run.ignored === 0;
    this.onResult(job, hasPassed);
    if (hasPassed) {
      this.say(`ok   ${progress}${job.name}: ${run.passed} passed (${formatCost(run)})`);
    } else {
      const skips = run.ignored === 0
        ? ""
        : `${run.ignored} tests were skipped, which is forbidden\n`;
      if (isShown && skips !== "") this.say(skips.trimEnd());
      this.#fail(job.name, { ...run, text: skips + run.text }, isShown);
    }
  }

  /** Prints the sums, repeats the errors that a long log hides. @returns the exit code */
  end(notes: readonly string[] = []): number {
    for (const tier of TIERS) {
      const runs = this.#runs.filter(({ job }) => job.tier === tier);
      if (runs.length > 0) this.say(`${tier}: ${formatSum(runs)}`);
    }
    const byRuntime = Map.groupBy(this.#runs, ({ job }) => job.runtime);
    for (const [runtime, runs] of byRuntime) {
      if (runtime !== undefined) this.say(`runtime tests on ${runtime}: ${formatSum(runs)}`);
    }
    for (const text of [...notes, ...this.#causes]) console.log(text);
    const failed = this.#steps.failed + sum(this.#runs, "failed") + sum(this.#runs, "ignored");
    console.log(`${this.#steps.passed + sum(this.#runs, "passed")} passed, ${failed} failed`);
    return failed === 0 ? 0 : 1;
  }

  #fail(name: string, run: Run, wasShown = false): void {
    const { text } = run;
    this.say(`FAIL ${name} (${formatCost(run)})${wasShown ? "" : `\n${text}`}`);
    const lines = text.slice(text.indexOf(" ERRORS ") + 1).split("\n").filter((one) => one.trim());
    const first = lines.slice(0, CAUSE.lines).map((line) => `  ${line.slice(0, CAUSE.columns)}`);
    if (!wasShown) this.#causes.push([`FAIL ${name}`, ...first].join("\n"));
    try {
      this.say(`     saved as ${recordFailure(name, text)}`);
    } catch (error) {
      this.say(`     not saved: ${error}`);
    }
  }
}

function formatCost({ cpuSeconds, seconds }: Run): string {
  return `${seconds.toFixed(0)} s, ${cpuSeconds.toFixed(0)} s CPU`;
}

function sum(runs: readonly JobRun[], key: "passed" | "failed" | "ignored" | "cpuSeconds"): number {
  return runs.reduce((all, run) => all + run[key], 0);
}

function formatSum(runs: readonly JobRun[]): string {
  const failed = sum(runs, "failed") + sum(runs, "ignored");
  const cpu = sum(runs, "cpuSeconds").toFixed(0);
  return `${sum(runs, "passed")} passed, ${failed} failed (${cpu} s CPU)`;
}
