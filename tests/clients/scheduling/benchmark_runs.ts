/** Runs `balsa benchmark` for tests, and reads its results. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { balsa } from "../../system/cluster.ts";

export interface ReportedRun {
  readonly scheduler: string;
  readonly metrics: Readonly<Record<string, number>>;
  readonly violations: readonly { readonly rule: string; readonly count: number }[];
  readonly requests: {
    readonly kinds: readonly { readonly kind: string; readonly count: number }[];
  };
  readonly failure?: string;
}

/** One run of each scheduler, unless the flags have `--repeat`. */
export async function benchmark(directory: string, ...flags: string[]) {
  const out = join(directory, "out");
  const once = flags.includes("--repeat") ? [] : ["--repeat", "1"];
  const result = await balsa("benchmark", ...once, "--out", out, ...flags);
  const path = join(out, "results.json");
  assert(existsSync(path), result.stderr);
  const runs: readonly ReportedRun[] = JSON.parse(Deno.readTextFileSync(path)).runs;
  return { ...result, out, runs };
}

/** @returns its path */
export function write(directory: string, name: string, text: string): string {
  Deno.writeTextFileSync(join(directory, name), text, { mode: 0o755 });
  return join(directory, name);
}

/** @returns the path of a profile of `faulty_scheduler.ts` */
export function faulty(directory: string, name: string, ...faults: string[]): string {
  const args = ["-c", 'exec "$0" "$@"', Deno.execPath(), "run", "-A"];
  args.push(join(import.meta.dirname!, "faulty_scheduler.ts"), ...faults);
  // It has no timers, so virtual time need not wait for the pods that it leaves pending.
  const idleness = { patienceMillis: 0, quietMillis: 20 };
  return write(
    directory,
    `${name}.json`,
    JSON.stringify({ name, idleness, programs: [{ name: "sh", args }] }),
  );
}

/** @returns the rows of a CSV file without quotes, by the names of its columns */
export function readRows(path: string): Record<string, string>[] {
  const [head, ...rows] = Deno.readTextFileSync(path).trim().split(/\r?\n/)
    .map((line) => line.split(","));
  return rows.map((row) => Object.fromEntries(head.map((name, at) => [name, row[at]])));
}
