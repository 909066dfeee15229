/** The steps of a run of tests: downloads, checks of the sources, and jobs. */
import config from "../../deno.json" with { type: "json" };
import { readSourceTree } from "../source_tree.ts";
import { RUNTIME_KINDS } from "../system/runtime/selection.ts";
import { needsOnlyDeno, type Tier, TIERS } from "../tiers.ts";
import { type Load, runAdmitted } from "./admission.ts";
import { LOCKED } from "./deno_process.ts";
import { readDurations, UNKNOWN } from "./durations.ts";
import { previousPackages } from "./previous_release.ts";
import type { Job } from "./jobs.ts";
import type { Report } from "./report.ts";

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
  const versions = () => ["cache", ...Object.values(config.scopes["./"]), ...previousPackages()];
  return await report.step("packages", ["install", ...LOCKED]) &&
    (tiers.every(needsOnlyDeno) || await report.step("package versions", versions())) &&
    await report.step("bundler", ["bundle", "--no-config", "tests/tiers.ts"]);
}

/** A job or a step, with its stored duration. */
export interface Planned extends Load {
  readonly name: string;
  readonly subject: Job | Step;
  /** False if no duration is stored. */
  readonly isMeasured: boolean;
}

export function withDurations(subjects: readonly (Job | Step)[]): Planned[] {
  const durations = readDurations();
  return subjects.map((subject) => {
    const job = "files" in subject ? subject : null;
    const name = "files" in subject ? subject.name : subject[0];
    // A job takes about as long on another runtime.
    const stored = durations.get(name) ??
      durations.get(name.replace(` on ${job?.runtime}`, ` on ${RUNTIME_KINDS[0]}`));
    const kind = { isAlone: job?.isAlone ?? false, isGuest: job?.isGuest ?? false };
    return { ...stored ?? UNKNOWN, ...kind, name, subject, isMeasured: stored !== undefined };
  });
}

export interface PlanOptions {
  /** Variables for system tests; default: those of a bundle of the sources. */
  readonly env?: Readonly<Record<string, string>>;
  /** Called before each start; false = leave it out. */
  readonly isWanted?: (planned: Planned) => boolean;
}

/** Runs them in their order, and then repeats the system tests that only missed a time limit. */
export async function runPlan(
  report: Report,
  plan: readonly Planned[],
  { env, isWanted = () => true }: PlanOptions = {},
): Promise<void> {
  const isSystem = (subject: Job | Step) => "tier" in subject && !needsOnlyDeno(subject.tier);
  using bundle = env === undefined && plan.some(({ subject }) => isSystem(subject))
    ? await (await import("../system/build_bundle.ts")).buildBundle()
    : null;
  const late: (Planned & { readonly run: () => Promise<unknown> })[] = [];
  const run = async (planned: Planned) => {
    const { subject } = planned;
    if (!("files" in subject)) return void await report.step(...subject);
    if (!isSystem(subject)) return void await report.run(subject);
    const job = { ...subject, env: { ...subject.env, ...env ?? bundle?.env } };
    const repeat = await report.run(job, { mayRepeat: true });
    if (repeat !== null) late.push({ ...planned, isAlone: true, run: repeat });
  };
  report.planned = plan.length;
  await runAdmitted(plan.map((planned) => ({ ...planned, run: () => run(planned) })), isWanted);
  await runAdmitted(late, isWanted);
}
