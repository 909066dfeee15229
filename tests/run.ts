/**
 * `deno task test`: runs tiers of tests, or single files. Prints each job with its time, each failure
 * when it occurs, and a last line `N passed, M failed`; the exit code is 1 on any failure.
 */
import { relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { denoProblem } from "../store/base/deno/version.ts";
import { longestFirst } from "./runner/admission.ts";
import { oldestFirst } from "./runner/background.ts";
import { endRunsOnSignals } from "./runner/deno_process.ts";
import { saveDurations } from "./runner/durations.ts";
import { formatFailures } from "./runner/failures.ts";
import { describeCheckout } from "./runner/git.ts";
import { type Job, planAllJobs, planJobs } from "./runner/jobs.ts";
import { findObstacles, readJobOptions, selectPossible } from "./runner/options.ts";
import { Report } from "./runner/report.ts";
import { readResults, recordResults } from "./runner/results.ts";
import {
  downloadPackages,
  runPlan,
  sourceChecks,
  type Step,
  withDurations,
} from "./runner/steps.ts";
import { isSoak } from "./scale.ts";
import { listFiles, projectRoot } from "./source_tree.ts";
import { RUNTIME_KINDS } from "./system/runtime/selection.ts";
import { isTier, needsOnlyDeno, SOAKED, type Tier, TIER_CONTENTS, tierOf, TIERS } from "./tiers.ts";

const formatTiers = (tiers: readonly Tier[]): string =>
  tiers.map((tier) => `  ${tier.padEnd(10)} ${TIER_CONTENTS[tier]}`).join("\n");

const USAGE = `deno task test [TIER … | all | PATH …]: run tests; by default the tier unit

${formatTiers(TIERS)}
  PATH       a file of tests, or a directory; prints their output

  --ci              only the files of these tiers that CI runs
  --minutes N       end the tier soak after this time; it begins with what passed longest ago
  --save-durations  store the times of the jobs that pass, by which later runs are planned
  --failures        list the tests that have failed on this machine, the most frequent first

No tier installs a program: "deno task tools" does.`;

const report = new Report();

interface Flags {
  readonly "help"?: boolean;
  readonly "failures"?: boolean;
  readonly "ci"?: boolean;
  readonly "minutes"?: string;
  readonly "save-durations"?: boolean;
}

/** @returns the exit code */
async function runTiers(named: readonly Tier[], flags: Flags): Promise<number> {
  const obstacles = findObstacles(TIERS.findLast((tier) => named.includes(tier))!);
  if (obstacles.length > 0) {
    console.error(obstacles.join("\n"));
    return 1;
  }
  const options = readJobOptions(named.includes("soak"));
  const tiers = options.isSoak ? [...named, ...SOAKED] : named;
  const files = listFiles(/_test\.ts$/).filter((path) => tiers.includes(tierOf(path)));
  const { jobs, notChecked } = selectPossible(
    planJobs(files, options).filter(({ gate }) => !flags.ci || gate === "ci"),
  );
  const notes = notChecked.map((text) => `Not checked: ${text}`);
  const { size } = new Set(jobs.flatMap((job) => job.files));
  report.say(`running ${size} files of the tiers: ${[...new Set(tiers)].join(", ")}`);
  for (const note of notes) report.say(note);
  const checks = named.includes("suites") ? sourceChecks() : [];
  if (!await downloadPackages(report, tiers)) return report.end();
  if (!options.isSoak) await runPlan(report, longestFirst(withDurations([...checks, ...jobs])));
  else notes.push(await runSoak(checks, jobs, Number(flags.minutes ?? Infinity)));
  const others = TIERS.filter((tier) => !tiers.includes(tier));
  if (others.length > 0) notes.push(`Other tiers (deno task test TIER):\n${formatTiers(others)}`);
  return report.end(notes);
}

/** @returns a line about the jobs that are left */
async function runSoak(
  checks: readonly Step[],
  jobs: readonly Job[],
  minutes: number,
): Promise<string> {
  const start = describeCheckout();
  const left = new Set(jobs.map(({ name }) => name));
  report.onResult = (subject, hasPassed) => {
    if (typeof subject === "string") return;
    const commit = describeCheckout() === start ? start : start.replace(/(-.*)?$/, "-modified");
    recordResults([subject.name], commit, hasPassed);
    left.delete(subject.name);
  };
  const secondsLeft = () => 60 * minutes - report.seconds;
  const timer = setInterval(() => secondsLeft() <= 0 && report.interrupt(), 1_000);
  await runPlan(report, withDurations([...checks, ...oldestFirst(jobs, readResults())]), {
    isWanted: ({ seconds }) => seconds < secondsLeft(),
  });
  clearInterval(timer);
  return `${left.size} of ${jobs.length} jobs did not fit into the time; the next soak continues`;
}

function storeDurations(): void {
  const options = { ...readJobOptions(false), runtimes: RUNTIME_KINDS };
  const jobs = planAllJobs(listFiles(/_test\.ts$/), options);
  const names = new Set(withDurations([...sourceChecks(), ...jobs]).map(({ name }) => name));
  saveDurations(report.durations, (name) => names.has(name));
}

/** @returns the exit code */
async function runPaths(paths: readonly string[]): Promise<number> {
  const all = listFiles(/_test\.ts$/);
  const files = new Set<string>();
  for (const path of paths) {
    const own = relative(projectRoot(), resolve(path));
    const found = all.filter((file) => file === own || file.startsWith(`${own}/`));
    if (found.length === 0) {
      console.error(`${path} is neither a tier nor a path with tests\n\n${USAGE}`);
      return 2;
    }
    for (const file of found) files.add(file);
  }
  const options = readJobOptions(isSoak || paths.some((path) => tierOf(path) === "soak"));
  if (await downloadPackages(report)) {
    for (const job of planJobs([...files], options)) {
      await report.run(job, { isShown: true });
      // These files can be only a part of the job with that name.
      if (needsOnlyDeno(job.tier)) report.durations.delete(job.name);
    }
  }
  return report.end();
}

function readArguments(): { readonly words: string[]; readonly flags: Flags } {
  const flag = { type: "boolean" } as const;
  const switches = { "help": flag, "failures": flag, "ci": flag };
  const options = { ...switches, "save-durations": flag, "minutes": { type: "string" } } as const;
  try {
    const { values, positionals } = parseArgs({ args: Deno.args, options, allowPositionals: true });
    return { words: positionals, flags: values };
  } catch (error) {
    console.error(`${(error as Error).message.split(". ")[0]}\n\n${USAGE}`);
    Deno.exit(2);
  }
}

/** @returns the exit code */
async function main(): Promise<number> {
  const tooOld = denoProblem(Deno.version.deno, "test");
  if (tooOld !== null) {
    console.error(tooOld);
    return 1;
  }
  const { flags, words } = readArguments();
  if (flags.help || flags.failures) {
    console.log(flags.help ? USAGE : formatFailures().join("\n"));
    return 0;
  }
  const given = words.flatMap((word) => word === "all" ? TIERS.slice(0, -1) : word);
  const named = given.length === 0 ? ["unit"] : given;
  const problem = findMisuse(named, flags);
  if (problem !== null) {
    console.error(`${problem}\n\n${USAGE}`);
    return 2;
  }
  endRunsOnSignals();
  const code = named.every(isTier) ? await runTiers(named, flags) : await runPaths(named);
  if (flags["save-durations"]) storeDurations();
  return code;
}

function findMisuse(named: readonly string[], { ci, minutes }: Flags): string | null {
  const hasSoak = named.includes("soak");
  if (named.some(isTier) && !named.every(isTier)) return "name either tiers or paths";
  if (ci && (hasSoak || !named.every(isTier))) return "--ci needs tiers, other than soak";
  if (minutes === undefined || (hasSoak && Number(minutes) > 0)) return null;
  return "--minutes needs the tier soak, and a number above 0";
}

Deno.exit(await main());
