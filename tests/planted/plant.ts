/**
 * Runs a test with one changed source file. The working tree stays as it is: an import map leads
 * imports of the file to a changed copy in a temporary directory.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { SOAK_VARIABLE } from "../scale.ts";
import { projectRoot } from "../source_tree.ts";
import { DEADLINE_MILLIS } from "../until.ts";
import type { PlantedBug } from "./planted_bug.ts";

/** A mistake can make a test wait until its own deadline. */
const TIMEOUT_MILLIS = DEADLINE_MILLIS + 60_000;

export type Outcome =
  | { readonly kind: "detected" | "missed"; readonly output: string }
  /** The test did not run, so it shows nothing. */
  | { readonly kind: "invalid"; readonly problem: string };

/** @returns why the entry no longer fits the sources, or null */
export function problemOf(bug: PlantedBug): string | null {
  const source = readText(bug.file);
  if (source === null) return `${bug.file} does not exist`;
  const count = source.split(bug.old).length - 1;
  if (count !== 1) return `${bug.file} has ${count} times, not once: ${bug.old}`;
  if (bug.new === bug.old) return `the new text equals the old one: ${bug.old}`;
  const tests = readText(bug.testFile);
  if (tests === null) return `${bug.testFile} does not exist`;
  return hasTest(tests, bug.test) ? null : `${bug.testFile} has no test "${bug.test}"`;
}

/** True if the source names the test, or the start of it, as in `phase: ${row}` of a table. */
function hasTest(source: string, name: string): boolean {
  return source.includes(JSON.stringify(name)) ||
    source.matchAll(/test\(`([^`$]+)\$\{/g).some(([, start]) => name.startsWith(start));
}

/** @param directory a temporary directory of the caller */
export async function runPlanted(bug: PlantedBug, directory: string): Promise<Outcome> {
  const problem = problemOf(bug);
  if (problem !== null) return { kind: "invalid", problem };
  const printed = await runTest(bug, await writeImportMap(bug, directory));
  // Deno prints this between the name and the result of a slow test.
  const output = printed.replace(/'.*' has been running for over \(\w+\)\n/g, "");
  if (output.includes(`${bug.test} ... FAILED`)) return { kind: "detected", output };
  if (output.includes(`${bug.test} ... ok`)) return { kind: "missed", output };
  return { kind: "invalid", problem: `${bug.testFile} did not run to its end:\n${output}` };
}

/** @returns the path of an import map that replaces the file by its changed copy */
async function writeImportMap(bug: PlantedBug, directory: string): Promise<string> {
  const original = pathToFileURL(join(projectRoot(), bug.file)).href;
  const copy = join(directory, "planted.ts");
  const source = readText(bug.file)!.replace(bug.old, () => bug.new);
  await Deno.writeTextFile(copy, withAbsoluteImports(source, original));
  const config = JSON.parse(readText("deno.json")!);
  const imports = {
    ...config.scopes["./"],
    "fast-check": import.meta.resolve("fast-check"),
    [original]: pathToFileURL(copy).href,
  };
  const map = join(directory, "import_map.json");
  await Deno.writeTextFile(map, JSON.stringify({ imports }));
  return map;
}

/** The copy is in another directory, but imports and reads the same files as the original. */
function withAbsoluteImports(source: string, url: string): string {
  return source
    .replace(
      /(\bfrom\s+|\bimport\s*\(?\s*)"(\.[^"]+)"/g,
      (_, start, path) => `${start}${JSON.stringify(new URL(path, url).href)}`,
    )
    .replaceAll("import.meta.url", JSON.stringify(url))
    .replaceAll("import.meta.dirname", JSON.stringify(join(new URL(url).pathname, "..")));
}

async function runTest({ test, testFile }: PlantedBug, importMap: string): Promise<string> {
  const child = new Deno.Command(Deno.execPath(), {
    args: [
      ...["test", "-A", "--no-check", "--lock=deno.lock", "--frozen", `--import-map=${importMap}`],
      ...[`--filter=/^${escapeRegExp(test)}$/`, testFile],
    ],
    cwd: projectRoot(),
    // Some mistakes show only in the full number of runs.
    env: { NO_COLOR: "1", [SOAK_VARIABLE]: "1" },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const timer = setTimeout(() => child.kill("SIGKILL"), TIMEOUT_MILLIS);
  const { stdout, stderr } = await child.output();
  clearTimeout(timer);
  const decoder = new TextDecoder();
  return decoder.decode(stdout) + decoder.decode(stderr);
}

function readText(path: string): string | null {
  try {
    return Deno.readTextFileSync(join(projectRoot(), path));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

function escapeRegExp(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
}
