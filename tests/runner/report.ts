/** Prints the progress of a run of the checks, and each failure as soon as it occurs. */
import { recordFailure } from "./failures.ts";
import { LOW_PRIORITY, runDeno, type TimedRun } from "./test_run.ts";

const CAUSE = { lines: 16, columns: 240 } as const;

export class Report {
  readonly #started = performance.now();
  readonly #tally = { passed: 0, failed: 0, ignored: 0 };
  /** The beginning of each failure's errors. */
  readonly #causes: string[] = [];

  get seconds(): number {
    return (performance.now() - this.#started) / 1000;
  }

  readonly say = (line: string): void => {
    console.log(`[${this.seconds.toFixed(1).padStart(6)} s] ${line}`);
  };

  /** Runs a subcommand of deno, such as `lint`. */
  async step(name: string, args: readonly string[]): Promise<void> {
    const { cpuSeconds, success, text } = await runDeno(args, { inside: LOW_PRIORITY });
    this.#tally[success ? "passed" : "failed"]++;
    if (success) this.say(`ok   ${name} (${cpuSeconds.toFixed(0)} s CPU)`);
    else this.#fail(name, text);
  }

  /** Counts a run that has just ended. */
  readonly add = (run: TimedRun): void => {
    for (const key of ["passed", "failed", "ignored"] as const) this.#tally[key] += run[key];
    for (const [skip] of run.text.matchAll(/^SKIP .*$/gm)) this.say(skip);
    if (!run.success) this.#fail(run.path, run.text);
  };

  /** Prints the sum of runs that were added, and names the failed ones again. */
  summarize(name: string, runs: readonly TimedRun[]): void {
    const sum = (key: "passed" | "failed" | "ignored" | "cpuSeconds") =>
      runs.reduce((all, run) => all + run[key], 0).toFixed(0);
    const failed = runs.filter(({ success }) => !success);
    this.say(
      `${failed.length === 0 ? "ok  " : "FAIL"} ${name}: ${sum("passed")} passed, ` +
        `${sum("failed")} failed, ${sum("ignored")} ignored (${sum("cpuSeconds")} s CPU)`,
    );
    for (const { path } of failed) this.say(`     failed: ${path}`);
  }

  /** Repeats the errors, which a long log hides, and prints the last line. @returns the exit code */
  end(): number {
    for (const cause of this.#causes) console.log(cause);
    const tally = this.#tally;
    if (tally.ignored > 0 && Deno.env.get("BALSA_FORBID_SKIPS") === "1") {
      this.say(`FAIL ${tally.ignored} skipped although skips are forbidden`);
      tally.failed += tally.ignored;
    }
    console.log(`${tally.passed} passed, ${tally.failed} failed`);
    return tally.failed === 0 ? 0 : 1;
  }

  #fail(name: string, text: string): void {
    this.say(`FAIL ${name}\n${text}`);
    const lines = text.slice(text.indexOf(" ERRORS ") + 1).split("\n").filter((one) => one.trim());
    const first = lines.slice(0, CAUSE.lines).map((line) => `  ${line.slice(0, CAUSE.columns)}`);
    this.#causes.push([`FAIL ${name}`, ...first].join("\n"));
    try {
      this.say(`     saved as ${recordFailure(name, text)}`);
    } catch (error) {
      this.say(`     not saved: ${error}`);
    }
  }
}
