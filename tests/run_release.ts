/** `deno task release`: checks the current commit, and builds its archives and its package. */
import { existsSync, rmSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { BALSA_VERSION } from "../agents/machine/version.ts";
import { hashFile } from "../agents/operations/upgrade/release.ts";
import { buildArchives } from "../agents/package/archive.ts";
import { run, temporaryDirectory } from "../agents/package/files.ts";
import config from "../deno.json" with { type: "json" };
import manifest from "../package.json" with { type: "json" };
import released from "./released/exports.json" with { type: "json" };
import { endRunsOnSignals } from "./runner/deno_process.ts";
import { git } from "./runner/git.ts";
import { type Job, planJobs } from "./runner/jobs.ts";
import { findObstacles, readJobOptions } from "./runner/options.ts";
import {
  type Check,
  checkOf,
  evaluateChecks,
  formatCounts,
  formatVerdict,
  isDue,
  type Result,
  type Verdict,
} from "./runner/release_checks.ts";
import { Report } from "./runner/report.ts";
import { downloadPackages, runJobs, sourceChecks } from "./runner/steps.ts";
import { listFiles, projectRoot, readSourceTree } from "./source_tree.ts";
import { COMMITS } from "./system/releases.ts";
import { SOAKED, tierOf, TIERS } from "./tiers.ts";

const USAGE =
  `deno task release [--list] [--keep-passed] [TIER … | PATH …]: check and build a release

Runs all tiers, with the soak, and saves each result. A later call runs only the checks that failed,
did not run, or can be affected by the commits since. When none is left, it builds the release.

  TIER, PATH     run only these of the remaining checks
  --keep-passed  don't repeat tests that passed on an earlier commit; CHECKS.txt marks them
  --list         print the remaining checks, and run nothing`;

const RESULTS = `release/results-${BALSA_VERSION}.jsonl`;
const OUTPUT = `release/${BALSA_VERSION}`;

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
    [
      !released.releases.includes(BALSA_VERSION),
      `add ${BALSA_VERSION} and its new exports to tests/released/exports.json`,
    ],
    [variables.length > 0, `unset ${variables.join(", ")}, which would change the tests`],
  ];
  return problems.filter(([isFound]) => isFound).map(([, text]) => text);
}

function planAllJobs(): Job[] {
  const files = listFiles(/_test\.ts$/);
  return [false, true].flatMap((isSoak) =>
    planJobs(
      files.filter((path) => SOAKED.includes(tierOf(path)) === isSoak),
      readJobOptions(isSoak),
    )
  );
}

const checksOf = (job: Job): Check[] => job.files.map((file) => checkOf(job, file));

function readVerdicts(commit: string, jobs: readonly Job[]): Verdict[] {
  // A crash of the machine can leave a part of a line.
  const lines = existsSync(RESULTS) ? Deno.readTextFileSync(RESULTS).match(/^\{.*\}$/gm) : null;
  const changesSince = (earlier: string) =>
    git("rev-list", "--ignore-missing", "-1", earlier).length === 0
      ? null
      : git("diff", "--name-only", "--no-renames", earlier, commit, "--");
  return evaluateChecks(
    [...sourceChecks().map(([name]) => ({ name, file: null })), ...jobs.flatMap(checksOf)],
    (lines ?? []).map((line): Result => JSON.parse(line)),
    { commit, deno: Deno.version.deno, tree: readSourceTree(), changesSince },
  );
}

/** True if the tracked files are those of the commit. */
function isCheckedOut(commit: string): boolean {
  return git("rev-parse", "HEAD")[0] === commit &&
    git("status", "--porcelain", "-uno").length === 0;
}

/** Errors: throws if this machine can't run them. */
async function runChecks(commit: string, all: readonly Job[], due: readonly Check[]) {
  const names = new Set(due.map(({ name }) => name));
  const jobs = all
    .map((job) => ({ ...job, files: job.files.filter((one) => names.has(checkOf(job, one).name)) }))
    .filter(({ files }) => files.length > 0);
  const highest = TIERS.findLast((tier) => jobs.some((job) => job.tier === tier));
  const obstacles = findObstacles(highest ?? "unit");
  if (obstacles.length > 0) throw new Error(obstacles.join("\n"));
  const report = new Report();
  endRunsOnSignals();
  if (!await downloadPackages(report)) throw new Error("can't download the packages");
  Deno.mkdirSync("release", { recursive: true });
  report.onResult = (subject, hasPassed) => {
    if (!isCheckedOut(commit)) {
      console.error("release: the checkout has changed, so further results would not count");
      report.onResult = () => {};
      return Deno.kill(Deno.pid, "SIGTERM");
    }
    const ended = typeof subject === "string" ? [{ name: subject }] : checksOf(subject);
    const text = ended.map(({ name }): Result => ({
      name,
      commit,
      deno: Deno.version.deno,
      hasPassed,
    }))
      .map((result) => `\n${JSON.stringify(result)}`).join("");
    Deno.writeTextFileSync(RESULTS, text, { append: true });
  };
  await runJobs(report, sourceChecks().filter(([name]) => names.has(name)), jobs);
  report.end();
}

/** Errors: rejects with the message of the program that failed. */
async function build(commit: string, record: readonly string[]): Promise<void> {
  rmSync(OUTPUT, { recursive: true, force: true });
  const archives = await buildArchives(OUTPUT, ["amd64", "arm64"]);
  // In the checkout, npm would also pack files that git ignores.
  using stage = temporaryDirectory();
  git("checkout-index", "--all", `--prefix=${stage.path}/`);
  const pack = ["npm", "pack", "--loglevel=error", `--pack-destination=${resolve(OUTPUT)}`];
  const tarball = resolve(OUTPUT, (await run(pack, stage.path)).trim().split("\n").at(-1)!);
  const sum = `${await hashFile(tarball)}  ${basename(tarball)}\n`;
  Deno.writeTextFileSync(join(OUTPUT, "SHA256SUMS"), sum, { append: true });
  if (!isCheckedOut(commit) || findProblems().length > 0) {
    rmSync(OUTPUT, { recursive: true });
    throw new Error("the checkout has changed during the checks or the build; see git status");
  }
  Deno.writeTextFileSync(join(OUTPUT, "CHECKS.txt"), `${record.join("\n")}\n`);
  for (const path of [...archives, tarball]) console.log(`built ${relative(".", path)}`);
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
  if (problems.length > 0) throw new Error(problems.join("\n"));
  const [[commit], jobs] = [git("rev-parse", "HEAD"), planAllJobs()];
  const isLeft = (verdict: Verdict) => isDue(verdict, values["keep-passed"]);
  const before = readVerdicts(commit, jobs);
  const unknown = positionals.find((word) => !before.some((check) => selects(word, check)));
  if (unknown !== undefined) throw new Error(`${unknown} is neither a tier nor a path with tests`);
  const due = before.filter(isLeft)
    .filter((check) =>
      positionals.length === 0 || positionals.some((word) => selects(word, check))
    );
  if (values.list) {
    for (const verdict of due) console.log(formatVerdict(verdict));
    return 0;
  }
  if (due.length > 0) await runChecks(commit, jobs, due);
  const verdicts = readVerdicts(commit, jobs);
  const crio = jobs.some(({ runtime }) => runtime === "crio") ? "" : "CRI-O (not on PATH), ";
  const summary = [
    `Checks of Balsa ${BALSA_VERSION}, commit ${commit}, with Deno ${Deno.version.deno}`,
    ...formatCounts(verdicts),
    `Not checked: ${crio}Conformance, the benches' figures, the archive for ARM64`,
  ];
  console.log(summary.join("\n"));
  const { length } = verdicts.filter(isLeft);
  if (length > 0) throw new Error(`not built, because ${length} checks remain; --list names them`);
  await build(commit, [...summary, "", ...verdicts.map(formatVerdict)]);
  return 0;
}

try {
  Deno.exit(await main());
} catch (error) {
  console.error(`release: ${error instanceof Error ? error.message : error}`);
  Deno.exit(1);
}
