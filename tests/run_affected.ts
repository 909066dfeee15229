/**
 * Checks the current change: format, lint and types of the changed files, and the tests that they
 * affect, their neighbours first. Prints how many did not run.
 */
import { existsSync } from "node:fs";
import { parseArgs } from "node:util";
import { runAdmitted } from "./runner/admission.ts";
import { type Affected, affectedTests } from "./runner/affected.ts";
import { endRunsOnSignals, LOCKED } from "./runner/deno_process.ts";
import { git } from "./runner/git.ts";
import { type Job, planJobs } from "./runner/jobs.ts";
import { findObstacles, readJobOptions } from "./runner/options.ts";
import { Report } from "./runner/report.ts";
import { downloadPackages, withDurations } from "./runner/steps.ts";
import { projectRoot, readSourceTree } from "./source_tree.ts";
import { includesTier, tierOf, TIERS } from "./tiers.ts";

const USAGE = `deno task affected [--all] [--list] [COMMIT]: check the changes since a commit

  COMMIT   default: where this branch left main; uncommitted changes always count
  --all    run every affected test, however long it takes
  --list   print the affected test files and their distance in imports, and run nothing`;

/** This long after the first test, only files with the distance 0 still start. */
const LAST_START_SECONDS = 75;
/** Small groups end soon after that. */
const GROUP_FILES = 8;

/** @returns where this branch left main; a clone of another branch has only the remote's */
function findBase(): string {
  const [main] = git(
    "for-each-ref",
    "--format=%(refname)",
    "refs/heads/main",
    "refs/remotes/*/main",
  );
  if (main === undefined) throw new Error("this clone has no branch main; name a commit");
  return git("merge-base", "HEAD", main)[0];
}

async function checkSources(changed: readonly string[], report: Report): Promise<void> {
  const files = changed.filter((path) => /\.(tsx?|md|json|yaml)$/.test(path) && existsSync(path));
  const code = files.filter((path) => /\.tsx?$/.test(path));
  const permit = "--permit-no-files";
  if (files.length > 0) await report.step("format", ["fmt", "--check", permit, ...files]);
  if (code.length === 0) return;
  await report.step("lint", ["lint", permit, ...code]);
  await report.step("types", ["check", "--quiet", ...LOCKED, ...code]);
}

/** @returns the files that were left out */
async function runAffected(
  affected: readonly Affected[],
  isAll: boolean,
  report: Report,
): Promise<ReadonlySet<string>> {
  const possible = TIERS.filter((tier) => findObstacles(tier).length === 0);
  const chosen = affected.filter(({ distance, path }) =>
    possible.includes(tierOf(path)) &&
    (isAll || distance === 0 || !includesTier(tierOf(path), "machine"))
  );
  const left = new Set(affected.map(({ path }) => path));
  const lastStart = report.seconds + LAST_START_SECONDS;
  for (const level of Map.groupBy(chosen, (one) => `${one.isNeighbour} ${one.distance}`).values()) {
    const run = (job: Job) => {
      for (const path of job.files) left.delete(path);
      return report.run(job);
    };
    const jobs = planJobs(level.map(({ path }) => path), readJobOptions(false)).flatMap(splitJob);
    await runAdmitted(
      withDurations(jobs).map((load, index) => ({ ...load, run: () => run(jobs[index]) })),
      () => isAll || level[0].distance === 0 || report.seconds <= lastStart,
    );
  }
  return left;
}

function splitJob(job: Job): Job[] {
  return Array.from({ length: Math.ceil(job.files.length / GROUP_FILES) }, (_, i) => (
    { ...job, files: job.files.slice(i * GROUP_FILES, (i + 1) * GROUP_FILES) }
  ));
}

async function main(): Promise<number> {
  const flag = { type: "boolean", default: false } as const;
  const options = { all: flag, list: flag, help: flag };
  const { values, positionals } = parseArgs({ args: Deno.args, options, allowPositionals: true });
  if (values.help || positionals.length > 1) {
    console.log(USAGE);
    return values.help ? 0 : 2;
  }
  Deno.chdir(projectRoot());
  const base = positionals[0] ?? findBase();
  const changed = [
    ...git("diff", "--name-only", "--no-renames", base, "--"),
    ...git("ls-files", "--others", "--exclude-standard"),
  ];
  if (changed.length === 0) {
    console.log(`nothing has changed since ${base}; name an earlier commit, such as HEAD~1`);
    return 0;
  }
  const affected = affectedTests(changed, readSourceTree());
  if (values.list) {
    for (const { distance, path } of affected) console.log(`${distance} ${path}`);
    return 0;
  }
  const report = new Report();
  endRunsOnSignals();
  if (!await downloadPackages(report)) return report.end();
  await checkSources(changed, report);
  const left = await runAffected(affected, values.all, report);
  if (left.size > 0) {
    report.say(
      `${left.size} affected files did not run; --all runs all tiers that this machine can`,
    );
    const tiers = new Set(Array.from(left, tierOf));
    const obstacles = TIERS.filter((tier) => tiers.has(tier)).map(findObstacles);
    for (const line of obstacles.find(({ length }) => length > 0) ?? []) report.say(line);
  }
  return report.end();
}

try {
  Deno.exit(await main());
} catch (error) {
  console.error(`${error instanceof Error ? error.message : error}\n\n${USAGE}`);
  Deno.exit(2);
}
