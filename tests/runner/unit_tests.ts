/**
 * Runs the files of unit tests in groups, by directory. The files of a group share one isolate,
 * which loads and compiles the modules that they import once, instead of once per file.
 */
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { projectRoot } from "../source_tree.ts";
import { sanitizerFlags } from "./leaks.ts";
import { inLanes, LOW_PRIORITY, type OnRun, runTests, type TimedRun } from "./test_run.ts";

export interface Group {
  readonly name: string;
  readonly files: readonly string[];
}

/** PURE. The name of a file's group depends only on its path. */
function groupOf(path: string): string {
  const parts = path.split("/").slice(0, -1);
  const directory = parts.slice(0, ["agents", "tests"].includes(parts[0]) ? 2 : 1);
  return directory.join("/") + (sanitizerFlags([path]).length > 0 ? "" : " (no leak check)");
}

/** PURE. @returns the groups, the largest first, so that none is left over at the end */
export function groupFiles(files: readonly string[]): readonly Group[] {
  return Array.from(Map.groupBy(files, groupOf), ([name, files]) => ({ name, files }))
    .sort((a, b) => b.files.length - a.files.length);
}

/** Runs a group in a process of its own. */
export async function runGroup({ name, files }: Group, inside = LOW_PRIORITY): Promise<TimedRun> {
  const path = await Deno.makeTempFile({ prefix: "balsa-unit-tests-", suffix: ".ts" });
  try {
    const imports = files.map((file) => `import "${pathToFileURL(join(projectRoot(), file))}";\n`);
    await Deno.writeTextFile(path, imports.join(""));
    return await runTests(name, [...sanitizerFlags(files), path], inside);
  } finally {
    await Deno.remove(path);
  }
}

export function runUnitTests(files: readonly string[], onRun: OnRun): Promise<TimedRun[]> {
  const lanes = Array.from({ length: availableParallelism() });
  return inLanes(groupFiles(files), lanes, (group) => runGroup(group), onRun);
}

/** PURE. True for tests in virtual time that take minutes of CPU time and have no real timeout. */
export function isSimulation(path: string): boolean {
  return /^tests\/(control_plane\/)?sim\//.test(path);
}

/** Runs simulations in the time that all other tests leave unused. */
export function runSimulations(files: readonly string[], onRun: OnRun): Promise<TimedRun[]> {
  return inLanes(
    groupFiles(files),
    [null],
    (group) => runGroup(group, ["nice", "-n", "19"]),
    onRun,
  );
}
