/** PURE. Divides test files into jobs. A job is one process of `deno test`. */
import { type Gate, gateOf } from "../gates.ts";
import { SOAK_VARIABLE } from "../scale.ts";
import { RUNTIME_VARIABLE, type RuntimeKind } from "../system/runtime/selection.ts";
import { needsOnlyDeno, runsAlone, SOAKED, type Tier, tierOf, TIERS } from "../tiers.ts";

export interface Job {
  readonly name: string;
  readonly tier: Tier;
  readonly gate: Gate;
  /** Several files share one isolate, which loads and compiles their imports only once. */
  readonly files: readonly string[];
  readonly isAlone: boolean;
  readonly isGuest: boolean;
  readonly checksLeaks: boolean;
  /** The container runtime of its pods. */
  readonly runtime?: RuntimeKind;
  readonly env: Readonly<Record<string, string>>;
}

export interface JobOptions {
  readonly isSoak: boolean;
  /** The runtimes of this machine; the first one is the default. */
  readonly runtimes: readonly RuntimeKind[];
  /** True for a file of unit tests whose leaks can be checked. */
  readonly checksLeaks: (path: string) => boolean;
}

/** Each file in them runs once per runtime. */
const RUNTIME_TESTS = /^tests\/(node|soak)\/runtime\//;
/** Outside of a soak, only this file runs on the second version of containerd too. */
const POD_TEST = "tests/node/runtime/pods/pod_test.ts";

/** They start QEMU. */
const GUEST_TESTS = /^tests\/soak\/machine\/\w*(debian|ipvs)\w*\.ts$/;
/** A larger job would still run when all others have ended. */
const MAX_FILES = 100;

function runtimesOf(path: string, { isSoak, runtimes }: JobOptions): readonly RuntimeKind[] {
  if (isSoak || path === POD_TEST) return runtimes;
  return runtimes.filter((runtime, index) => index === 0 || runtime === "crio");
}

function systemJobs(path: string, options: JobOptions): Job[] {
  const tier = tierOf(path);
  const job = {
    name: path,
    tier,
    gate: gateOf(path),
    files: [path],
    isAlone: runsAlone(path),
    isGuest: GUEST_TESTS.test(path),
    checksLeaks: false,
    env: {},
  };
  if (!RUNTIME_TESTS.test(path)) return [job];
  return runtimesOf(path, options).map((runtime, index) => ({
    ...job,
    name: `${path} on ${runtime}`,
    gate: index === 0 ? job.gate : gateOnOtherRuntime(path, runtime),
    runtime,
    env: { [RUNTIME_VARIABLE]: runtime },
  }));
}

function gateOnOtherRuntime(path: string, runtime: RuntimeKind): Gate {
  const isNeeded = runtime === "crio" || path === POD_TEST;
  return isNeeded && gateOf(path) !== "background" ? "release" : "background";
}

/**
 * Each job loads and compiles its modules again, so the unit tests of all components share jobs if
 * they are checked for leaks. The others can leave timers or sockets, and stay with their component.
 * @returns one job per directory, and one for its files without a check of leaks
 */
function unitJobs(tier: Tier, files: readonly string[], { checksLeaks }: JobOptions): Job[] {
  const nameOf = (path: string) => {
    const parts = path.split("/").slice(0, -1);
    const isChecked = checksLeaks(path);
    const isDivided = parts[0] === "tests" || (parts[0] === "agents" && !isChecked);
    return parts.slice(0, isDivided ? 2 : 1).join("/") + (isChecked ? "" : " (no leak check)");
  };
  const common = { tier, gate: "ci", isAlone: false, isGuest: false, env: {} } as const;
  return Array.from(Map.groupBy(files, nameOf), ([name, files]): Job => (
    { ...common, name: `${tier}: ${name}`, files, checksLeaks: checksLeaks(files[0]) }
  )).flatMap(splitJob);
}

/** Neighbours stay together, because they import the same modules. */
function splitJob(job: Job): Job[] {
  const length = Math.ceil(job.files.length / MAX_FILES);
  if (length === 1) return [job];
  const size = Math.ceil(job.files.length / length);
  return Array.from({ length }, (_, part) => ({
    ...job,
    name: `${job.name}, part ${part + 1}`,
    files: job.files.slice(part * size, (part + 1) * size),
  }));
}

function atFullSize(job: Job): Job {
  const env = { ...job.env, [SOAK_VARIABLE]: "1" };
  if (job.tier === "soak") return { ...job, env };
  return { ...job, name: `${job.name}, at full size`, gate: "background", env };
}

export function planJobs(files: readonly string[], options: JobOptions): readonly Job[] {
  const jobs = TIERS.flatMap((tier) => {
    const own = files.filter((path) => tierOf(path) === tier);
    return needsOnlyDeno(tier)
      ? unitJobs(tier, own, options)
      : own.flatMap((one) => systemJobs(one, options));
  });
  return options.isSoak ? jobs.map(atFullSize) : jobs;
}

/** @returns the jobs of all gates: each file at its usual size, and those of a soak */
export function planAllJobs(files: readonly string[], options: JobOptions): readonly Job[] {
  const usual = files.filter((path) => tierOf(path) !== "soak");
  const soaked = files.filter((path) => SOAKED.includes(tierOf(path)));
  return [
    ...planJobs(usual, { ...options, isSoak: false }),
    ...planJobs(soaked, { ...options, isSoak: true }),
  ];
}
