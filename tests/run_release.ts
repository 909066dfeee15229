/** `deno task release`: checks the current commit, and builds its archives and its package. */
import { rmSync } from "node:fs";
import { join, relative } from "node:path";
import { parseArgs } from "node:util";
import { BALSA_VERSION } from "../agents/machine/version.ts";
import config from "../deno.json" with { type: "json" };
import manifest from "../package.json" with { type: "json" };
import { estimateMinutes, longestFirst, usableCores } from "./runner/admission.ts";
import { backgroundStates, formatBackground } from "./runner/background.ts";
import { endRunsOnSignals } from "./runner/deno_process.ts";
import { describeCheckout, git } from "./runner/git.ts";
import { type Job, planAllJobs } from "./runner/jobs.ts";
import { findObstacles, readJobOptions, selectPossible } from "./runner/options.ts";
import {
  type Check,
  checkOf,
  evaluateChecks,
  formatCounts,
  formatVerdict,
  isDue,
  type Verdict,
} from "./runner/release_checks.ts";
import { buildRelease, unpackForTests } from "./runner/release_files.ts";
import { Report } from "./runner/report.ts";
import { readResults, recordResults } from "./runner/results.ts";
import {
  downloadPackages,
  type Planned,
  runPlan,
  sourceChecks,
  withDurations,
} from "./runner/steps.ts";
import { listFiles, projectRoot, readSourceTree } from "./source_tree.ts";
import { COMMITS } from "./system/releases.ts";
import { tierOf, TIERS } from "./tiers.ts";

const USAGE =
  `deno task release [--list] [--keep-passed] [TIER … | PATH …]: build and check a release

Builds the archives and the package, runs the gates ci and release with them, and saves each result.
A later call runs only the checks that failed, did not run, or can be affected by the commits since.

  TIER, PATH     run only these of the remaining checks
  --keep-passed  don't repeat tests that passed on an earlier commit; CHECKS.txt marks them
  --list         print the remaining checks and their expected time, and run nothing`;

const OUTPUT = `release/${BALSA_VERSION}`;
/** The files are here until all checks have passed. */
const UNCHECKED = `${OUTPUT}-unchecked`;
const NEVER_CHECKED = ["Conformance", "the benches' figures", "the archive for ARM64"];

/** @returns the reasons why this checkout can't be released, each with its remedy */
function findProblems(): string[] {
  const variables = Object.keys(Deno.env.toObject())
    .filter((name) => /^(BALSA_TEST_|UPDATE$)/.test(name));
  const problems: [boolean, string][] = [
    [git("status", "--porcelain").length > 0, "results name their commit: commit all changes"],
    [
      BALSA_VERSION in COMMITS || [config, manifest].some((one) => one.version !== BALSA_VERSION),
      "set the same new version in deno.json, package.json and agents/machine/version.ts",
    ],
    [variables.length > 0, `unset ${variables.join(", ")}, which would change the tests`],
  ];
  return problems.filter(([isFound]) => isFound).map(([, text]) => text);
}

const checksOf = (job: Job): Check[] => job.files.map((file) => checkOf(job, file));

function readVerdicts(commit: string, jobs: readonly Job[]): Verdict[] {
  const changesSince = (earlier: string) =>
    git("rev-list", "--ignore-missing", "-1", earlier).length === 0
      ? null
      : git("diff", "--name-only", "--no-renames", earlier, commit, "--");
  return evaluateChecks(
    [...sourceChecks().map(([name]) => ({ name, file: null })), ...jobs.flatMap(checksOf)],
    readResults(),
    { commit, deno: Deno.version.deno, tree: readSourceTree(), changesSince },
  );
}

function planChecks(all: readonly Job[], due: readonly Check[]): Planned[] {
  const names = new Set(due.map(({ name }) => name));
  const jobs = all
    .map((job) => ({ ...job, files: job.files.filter((one) => names.has(checkOf(job, one).name)) }))
    .filter(({ files }) => files.length > 0);
  const steps = sourceChecks().filter(([name]) => names.has(name));
  return longestFirst(withDurations([...steps, ...jobs]));
}

function formatPlan(plan: readonly Planned[]): string {
  const minutes = Math.ceil(estimateMinutes(plan, usableCores()));
  const { length } = plan.filter(({ isMeasured }) => !isMeasured);
  return `${plan.length} jobs remain, for about ${minutes} minutes on ${usableCores()} cores` +
    (length === 0 ? "" : `; ${length} of them have no stored duration`);
}

/** Errors: rejects if this machine can't run the checks, or with the message of a program. */
async function buildAndCheck(commit: string, plan: readonly Planned[]): Promise<void> {
  const tiers = plan.map(({ subject }) => "tier" in subject ? subject.tier : "unit");
  const obstacles = findObstacles(TIERS.findLast((tier) => tiers.includes(tier)) ?? "unit");
  if (obstacles.length > 0) throw new Error(obstacles.join("\n"));
  const report = new Report();
  endRunsOnSignals();
  if (!await downloadPackages(report)) throw new Error("can't download the packages");
  await buildRelease(UNCHECKED);
  report.say(`built the archives and the package in ${UNCHECKED}`);
  report.onResult = (subject, hasPassed) => {
    if (describeCheckout() !== commit) {
      console.error("release: the checkout has changed, so further results would not count");
      report.onResult = () => {};
      return Deno.kill(Deno.pid, "SIGTERM");
    }
    const names = typeof subject === "string" ? [subject] : checksOf(subject).map((it) => it.name);
    recordResults(names, commit, hasPassed);
  };
  using files = await unpackForTests(UNCHECKED);
  await runPlan(report, plan, { env: files.env });
  report.end();
}

/** Errors: throws if the files might not be those of the commit. */
function finish(commit: string, record: readonly string[]): void {
  if (describeCheckout() !== commit || findProblems().length > 0) {
    throw new Error("the checkout has changed during the build or the checks; see git status");
  }
  Deno.writeTextFileSync(join(UNCHECKED, "CHECKS.txt"), `${record.join("\n")}\n`);
  rmSync(OUTPUT, { recursive: true, force: true });
  Deno.renameSync(UNCHECKED, OUTPUT);
  for (const { name } of Deno.readDirSync(OUTPUT)) console.log(`built ${join(OUTPUT, name)}`);
  console.log(`To tag it: git tag -a v${BALSA_VERSION} ${commit}`);
}

/** @param word a tier or a path */
function selects(word: string, { file }: Check): boolean {
  if (file === null) return word === "suites";
  return tierOf(file) === word || `${file}/`.startsWith(`${relative(".", word)}/`);
}

/** @returns the exit code; 0 only if the release is built, or for a list or the help */
async function main(): Promise<number> {
  const flag = { type: "boolean", default: false } as const;
  const options = { "keep-passed": flag, "list": flag, "help": flag };
  const { values, positionals } = parseArgs({ args: Deno.args, options, allowPositionals: true });
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  Deno.chdir(projectRoot());
  const problems = findProblems();
  if (problems.length > 0 && !values.list) throw new Error(problems.join("\n"));
  const [commit] = git("rev-parse", "HEAD");
  const all = planAllJobs(listFiles(/_test\.ts$/), readJobOptions(false));
  const { jobs, notChecked } = selectPossible(all.filter(({ gate }) => gate !== "background"));
  const omissions = `Not checked: ${[...notChecked, ...NEVER_CHECKED].join(", ")}`;
  const isLeft = (verdict: Verdict) => isDue(verdict, values["keep-passed"]);
  const before = readVerdicts(commit, jobs);
  const unknown = positionals.find((word) => !before.some((check) => selects(word, check)));
  if (unknown !== undefined) throw new Error(`${unknown} is neither a tier nor a path with tests`);
  const due = before.filter(isLeft)
    .filter((check) =>
      positionals.length === 0 || positionals.some((word) => selects(word, check))
    );
  const plan = planChecks(jobs, due);
  if (values.list) { for (const verdict of due) console.log(formatVerdict(verdict)); }
  console.log([...problems, omissions, formatPlan(plan)].join("\n"));
  if (values.list) return 0;
  await buildAndCheck(commit, plan);
  const verdicts = readVerdicts(commit, jobs);
  const background = backgroundStates(
    all.filter(({ gate }) => gate === "background"),
    readResults(),
  );
  const count = background.filter(({ lastPass }) => lastPass !== undefined).length;
  const summary = [
    `Checks of Balsa ${BALSA_VERSION}, commit ${commit}, with Deno ${Deno.version.deno}`,
    ...formatCounts(verdicts),
    ...verdicts.filter(({ isFlaky }) => isFlaky).map(({ name }) => `Flaky: ${name}`),
    omissions,
    `Background: ${count} of ${background.length} jobs have passed, on any commit`,
    ...background.filter(({ failure }) => failure !== undefined).map(formatBackground),
  ];
  console.log(summary.join("\n"));
  const { length } = verdicts.filter(isLeft);
  if (length > 0) throw new Error(`${length} checks remain; --list names them`);
  const details = [verdicts.map(formatVerdict), [
    "Background:",
    ...background.map(formatBackground),
  ]];
  finish(commit, [...summary, ...details.flatMap((lines) => ["", ...lines])]);
  return 0;
}

try {
  Deno.exit(await main());
} catch (error) {
  console.error(`release: ${error instanceof Error ? error.message : error}`);
  Deno.exit(1);
}
