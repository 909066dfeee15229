/** Runs `deno` as a separate process, and counts the tests of `deno test`. */
import { join } from "node:path";
import { projectRoot } from "../source_tree.ts";
import { toolPath } from "../system/tools.ts";

/** deno.json names no lock file: see run_locks.ts. */
export const LOCKED = ["--lock=deno.lock", "--frozen"];

/** For work that runs alongside the system tests, whose timeouts are shorter. */
export const LOW_PRIORITY: readonly string[] = ["nice", "-n", "12"];

/** Runs a command, and then prints the processor time of the shell and of its children. */
const TIMED = ["sh", "-c", '"$@"; code=$?; times; exit $code', "sh"];

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly ignored: number;
}

export interface Run {
  readonly success: boolean;
  /** Standard output, then standard error. */
  readonly text: string;
  /** User and system time, with that of all child processes. */
  readonly cpuSeconds: number;
}

export interface TimedRun extends Counts, Run {
  /** Of the file or directory. */
  readonly path: string;
  readonly seconds: number;
}

export type OnRun = (run: TimedRun) => void;

/**
 * Runs jobs in their order, one at a time in each lane.
 * @param lanes a lane that is a promise opens when it resolves
 * @param onEnd called as soon as a job has ended
 */
export async function inLanes<Job, Result>(
  jobs: readonly Job[],
  lanes: readonly unknown[],
  run: (job: Job) => Promise<Result>,
  onEnd: (result: Result) => void = () => {},
): Promise<Result[]> {
  const waiting = [...jobs];
  const results: Result[] = [];
  await Promise.all(lanes.map(async (opened) => {
    await opened;
    while (waiting.length > 0) {
      const result = await run(waiting.shift()!);
      results.push(result);
      onEnd(result);
    }
  }));
  return results;
}

/**
 * Runs deno itself.
 * @param inside runs it inside this command
 */
export async function runDeno(
  args: readonly string[],
  { env, inside = [] }: {
    readonly env?: Readonly<Record<string, string>>;
    readonly inside?: readonly string[];
  } = {},
): Promise<Run> {
  const [program, ...rest] = [...TIMED, ...inside, Deno.execPath(), ...args];
  const output = await new Deno.Command(program, {
    args: rest,
    cwd: projectRoot(),
    env: { NO_COLOR: "1", ...env },
    stdout: "piped",
    stderr: "piped",
  }).output();
  const { text, cpuSeconds } = splitTimes(new TextDecoder().decode(output.stdout));
  return {
    success: output.success,
    text: text + new TextDecoder().decode(output.stderr),
    cpuSeconds,
  };
}

/** PURE. Separates a command's output from the two lines that the shell's `times` adds. */
export function splitTimes(output: string): Pick<Run, "text" | "cpuSeconds"> {
  const [times = ""] = /(?:\d+m[\d.]+s\s){4}$/.exec(output) ?? [];
  let cpuSeconds = 0;
  for (const [, minutes, seconds] of times.matchAll(/(\d+)m([\d.]+)s/g)) {
    cpuSeconds += 60 * Number(minutes) + Number(seconds);
  }
  return { text: output.slice(0, output.length - times.length), cpuSeconds };
}

/**
 * Runs `deno test` once.
 * @param path names the run
 * @param options files and flags
 * @param inside runs it inside this command
 */
export async function runTests(
  path: string,
  options: readonly string[],
  inside: readonly string[] = [],
): Promise<TimedRun> {
  const start = performance.now();
  const args = ["test", "-A", ...LOCKED, "--no-check", ...options];
  const run = await runDeno(args, { env: goldenObjects(), inside });
  const seconds = (performance.now() - start) / 1000;
  return { ...run, ...countTests(run.success, run.text), path, seconds };
}

/**
 * Runs `deno test` with its output on the terminal.
 * @returns its exit code
 */
export async function showTests(
  options: readonly string[],
  inside: readonly string[] = [],
): Promise<number> {
  const [program, ...args] = [
    ...inside,
    Deno.execPath(),
    "test",
    "-A",
    ...LOCKED,
    "--no-check",
    ...options,
  ];
  const command = { args, cwd: projectRoot(), env: goldenObjects() };
  return (await new Deno.Command(program, command).spawn().status).code;
}

/** PURE. A run without a closing line counts as a failure. */
export function countTests(success: boolean, text: string): Counts {
  const closing = /(?:ok|FAILED) \| (\d+) passed.*?\| (\d+) failed(?: \| (\d+) ignored)?/.exec(
    text,
  );
  const failed = Number(closing?.[2] ?? 0);
  return {
    passed: Number(closing?.[1] ?? 0),
    failed: failed > 0 || success ? failed : 1,
    ignored: Number(closing?.[3] ?? 0),
  };
}

/** Upstream's golden objects, read from Debian's package if it is unpacked. */
function goldenObjects(): Record<string, string> {
  const source = toolPath("go-src");
  return source === null ? {} : { BALSA_K8S_TESTDATA: join(source, "api/testdata/HEAD") };
}
