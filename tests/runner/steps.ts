/** The steps of a run of tests: downloads, checks of the sources, and jobs. */
import { availableParallelism } from "node:os";
import config from "../../deno.json" with { type: "json" };
import { readSourceTree } from "../source_tree.ts";
import { needsOnlyDeno, type Tier, TIERS } from "../tiers.ts";
import { LOCKED } from "./deno_process.ts";
import type { Job } from "./jobs.ts";
import type { Report } from "./report.ts";
import { inLanes } from "./run_job.ts";

/** A subcommand of deno. */
export type Step = readonly [name: string, args: readonly string[]];

export function sourceChecks(): Step[] {
  const examples = readSourceTree().filter(({ text }) => /^ *\* @example$/m.test(text))
    .map(({ path }) => path);
  return [
    ["types", ["check", "--quiet", ...LOCKED]],
    ["format", ["fmt", "--check"]],
    ["lint", ["lint"]],
    ["examples in comments", ["test", "-A", ...LOCKED, "--no-check", "--doc", ...examples]],
  ];
}

/** @returns false if the packages could not be downloaded */
export async function downloadPackages(
  report: Report,
  tiers: readonly Tier[] = TIERS,
): Promise<boolean> {
  // Programs that tests start in a network namespace can't download them, nor Deno's bundler. Tasks
  // without a lock file, such as `bench`, also need the registry's lists of versions there.
  const versions = ["cache", ...Object.values(config.scopes["./"])];
  return await report.step("packages", ["install", ...LOCKED]) &&
    (tiers.every(needsOnlyDeno) || await report.step("package versions", versions)) &&
    await report.step("bundler", ["bundle", "--no-config", "tests/tiers.ts"]);
}

/** Tests with real programs often wait, so two run per processor. More would slow their timeouts. */
export async function runJobs(
  report: Report,
  steps: readonly Step[],
  jobs: readonly Job[],
): Promise<void> {
  const cores = Math.min(availableParallelism(), 8);
  const toRun = (some: readonly Job[]) => some.map((job) => () => report.run(job));
  const checks = steps.map(([name, args]) => async () => void await report.step(name, args));
  report.planned = jobs.length;
  // Unit tests wait for a quarter of their time; checks and simulations never wait.
  const lanes = cores + (jobs.every(({ tier }) => tier === "unit") ? 2 : 1);
  await inLanes([...checks, ...toRun(jobs.filter(({ tier }) => needsOnlyDeno(tier)))], lanes);
  const system = jobs.filter(({ tier }) => !needsOnlyDeno(tier));
  if (system.length === 0) return;
  const { buildBundle } = await import("../system/build_bundle.ts");
  using bundle = await buildBundle();
  const bundled = system.map((job) => ({ ...job, env: { ...job.env, ...bundle.env } }));
  await inLanes(toRun(bundled.filter(({ isAlone }) => !isAlone)), 2 * cores);
  await inLanes(toRun(bundled.filter(({ isAlone }) => isAlone)), 1);
}
