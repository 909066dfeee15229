/**
 * Runs the files of system tests. They mostly wait, so several run at a time; the longest start
 * first, so that none is left over at the end.
 */
import { join } from "node:path";
import { projectRoot } from "../source_tree.ts";
import { ownDirectories } from "./own_directories.ts";
import { ownNetwork, usesBrowser } from "./own_network.ts";
import { runTests, type TestRun } from "./test_run.ts";

/** Files that run at a time. With more, the timeouts of tests expire on two cores. */
const LANES = 4;

/** Files that take longest, in this order; the table after the tests shows the current durations. */
export const LONGEST: readonly string[] = [
  "kubectl/goldens_test.ts",
  "bench_test.ts",
  "package_test.ts",
  "ipvs_services_test.ts",
  "servers/lost_store_test.ts",
  "servers/rolling_upgrade_test.ts",
  "kubernetes_comparison_test.ts",
  "clients/clients_test.ts",
].map((path) => `tests/system/${path}`);

export interface TimedRun extends TestRun {
  readonly path: string;
  readonly seconds: number;
}

/** PURE. Puts the longest files first. */
export function orderFiles(files: readonly string[]): readonly string[] {
  const first = LONGEST.filter((path) => files.includes(path));
  return [...first, ...files.filter((path) => !first.includes(path))];
}

/** Runs each file in a process of its own. */
export async function runSystemTests(files: readonly string[]): Promise<readonly TimedRun[]> {
  const [directories, network] = [await ownDirectories(), await ownNetwork()];
  const waiting = [...orderFiles(files)];
  const runs: TimedRun[] = [];
  const runLane = async () => {
    for (let path = waiting.shift(); path !== undefined; path = waiting.shift()) {
      const start = performance.now();
      const isAlone = usesBrowser(await Deno.readTextFile(join(projectRoot(), path)));
      const inside = isAlone ? [...network, ...directories] : directories;
      const run = await runTests(["--no-check", path], inside);
      runs.push({ ...run, path, seconds: (performance.now() - start) / 1000 });
    }
  };
  await Promise.all(Array.from({ length: LANES }, runLane));
  return runs;
}

/** PURE. @returns a line for each of the longest files, and one for all */
export function formatDurations(
  runs: readonly Pick<TimedRun, "path" | "seconds">[],
  shown = 15,
): readonly string[] {
  const line = (seconds: number, name: string) => `${seconds.toFixed(0).padStart(6)} s  ${name}`;
  const sum = runs.reduce((all, { seconds }) => all + seconds, 0);
  return [
    ...runs.toSorted((a, b) => b.seconds - a.seconds).slice(0, shown)
      .map(({ path, seconds }) => line(seconds, path)),
    line(sum, `all ${runs.length} files, one after the other`),
  ];
}
