/**
 * `deno task test`: runs tiers of tests, or single files. Prints each job with its time, each failure
 * when it occurs, and a last line `N passed, M failed`; the exit code is 1 on any failure.
 */
import { relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { endRunsOnSignals } from "./runner/deno_process.ts";
import { formatFailures } from "./runner/failures.ts";
import { planJobs } from "./runner/jobs.ts";
import { findObstacles, readJobOptions } from "./runner/options.ts";
import { Report } from "./runner/report.ts";
import { downloadPackages, runJobs, sourceChecks } from "./runner/steps.ts";
import { isSoak } from "./scale.ts";
import { listFiles, projectRoot } from "./source_tree.ts";
import { isTier, SOAKED, type Tier, TIER_CONTENTS, tierOf, TIERS } from "./tiers.ts";

const formatTiers = (tiers: readonly Tier[]): string =>
  tiers.map((tier) => `  ${tier.padEnd(10)} ${TIER_CONTENTS[tier]}`).join("\n");

const USAGE = `deno task test [TIER … | all | PATH …]: run tests; by default the tier unit

${formatTiers(TIERS)}
  PATH       a file of tests, or a directory; prints their output
  --failures list the tests that have failed on this machine, the most frequent first

No tier installs a program: "deno task tools" does.`;

const report = new Report();

/** @returns the exit code */
async function runTiers(named: readonly Tier[]): Promise<number> {
  const obstacles = findObstacles(TIERS.findLast((tier) => named.includes(tier))!);
  if (obstacles.length > 0) {
    console.error(obstacles.join("\n"));
    return 1;
  }
  const options = readJobOptions(named.includes("soak"));
  const tiers = options.isSoak ? [...named, ...SOAKED] : named;
  const files = listFiles(/_test\.ts$/).filter((path) => tiers.includes(tierOf(path)));
  report.say(`running ${files.length} files of the tiers: ${[...new Set(tiers)].join(", ")}`);
  const checks = named.includes("suites") ? sourceChecks() : [];
  if (await downloadPackages(report, tiers)) {
    await runJobs(report, checks, planJobs(files, options));
  }
  const others = TIERS.filter((tier) => !tiers.includes(tier));
  const lacksCrio = tiers.includes("node") && !options.runtimes.includes("crio");
  return report.end([
    ...lacksCrio ? ["CRI-O was not tested; the runtime tests use it if crio is on PATH"] : [],
    ...others.length > 0 ? [`Other tiers (deno task test TIER):\n${formatTiers(others)}`] : [],
  ]);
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
    for (const job of planJobs([...files], options)) await report.run(job, true);
  }
  return report.end();
}

function readArguments(): { readonly words: string[]; readonly flags: Record<string, unknown> } {
  const flag = { type: "boolean" } as const;
  // `--no-install` has no effect: tests install nothing.
  const options = { "help": flag, "failures": flag, "no-install": flag };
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
  const { flags, words } = readArguments();
  if (flags.help || flags.failures) {
    console.log(flags.help ? USAGE : formatFailures().join("\n"));
    return 0;
  }
  endRunsOnSignals();
  const named = words.flatMap((word) => word === "all" ? TIERS.slice(0, -1) : word);
  if (named.every(isTier)) return await runTiers(named.length === 0 ? ["unit"] : named);
  if (!named.some(isTier)) return await runPaths(named);
  console.error(`name either tiers or paths\n\n${USAGE}`);
  return 2;
}

Deno.exit(await main());
