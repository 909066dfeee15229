/** The stored durations of jobs, by which the runner orders and admits them. */
import { join } from "node:path";
import { projectRoot } from "../source_tree.ts";

export interface Duration {
  readonly seconds: number;
  /** With that of its child processes. */
  readonly cpuSeconds: number;
}

export type Durations = ReadonlyMap<string, Duration>;

const PATH = "tests/runner/durations.tsv";
const HEADER = "wall_s\tcpu_s\tjob";
/** A new job is assumed to be long and busy, so it starts early and overloads nothing. */
export const UNKNOWN: Duration = { seconds: 30, cpuSeconds: 30 };

export function readDurations(path: string = join(projectRoot(), PATH)): Map<string, Duration> {
  const [, ...rows] = Deno.readTextFileSync(path).trim().split(/\r?\n/);
  return new Map(rows.map((row) => {
    const [seconds, cpuSeconds, name] = row.split("\t");
    return [name, { seconds: Number(seconds), cpuSeconds: Number(cpuSeconds) }];
  }));
}

/** @param isCurrent false for the name of a job that no longer exists */
export function saveDurations(
  measured: Durations,
  isCurrent: (name: string) => boolean,
  path: string = join(projectRoot(), PATH),
): void {
  const rows = [...new Map([...readDurations(path), ...measured])]
    .filter(([name]) => isCurrent(name))
    .sort(([a], [b]) => a < b ? -1 : 1)
    .map(([name, { cpuSeconds, seconds }]) =>
      `${Math.ceil(seconds)}\t${cpuSeconds.toFixed(1)}\t${name}\n`
    );
  Deno.writeTextFileSync(path, `${HEADER}\n${rows.join("")}`);
}
