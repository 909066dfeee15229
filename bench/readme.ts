/** Generates the figures of README.md and bench/README.md, and the chart, from `bench/results`. */
import { basename, join } from "node:path";
import { readResult } from "./harness/result.ts";
import { formatChart } from "./publish/chart.ts";
import { headlinesOf, type Results } from "./publish/comparisons.ts";
import { findSamplingProblem } from "./publish/sampling.ts";
import { fillSections } from "./publish/sections.ts";

const ROOT = join(import.meta.dirname!, "..");
const PAGES = ["README.md", "bench/README.md"].map((page) => join(ROOT, page));
export const RESULTS = join(ROOT, "bench/results");

export function readResults(directory: string): Results {
  return new Map(Array.from(
    Deno.readDirSync(directory),
    ({ name }) => [basename(name, ".json"), readResult(join(directory, name))],
  ));
}

/** @returns the texts by path. Errors: throws if a row is missing, or has too few runs. */
export function generateFiles(results: Results = readResults(RESULTS)): Map<string, string> {
  const problems = [...results].flatMap(([id, result]) => findSamplingProblem(id, result) ?? []);
  if (problems.length > 0) throw new Error(problems.join("\n"));
  return new Map([
    ...PAGES.map((path) => [path, fillSections(Deno.readTextFileSync(path), results)] as const),
    [join(ROOT, "bench/ratios.svg"), formatChart(headlinesOf(results))],
  ]);
}

export async function writeFiles(): Promise<void> {
  for (const [path, text] of generateFiles()) await Deno.writeTextFile(path, text);
  await new Deno.Command(Deno.execPath(), { args: ["fmt", "--quiet", ...PAGES] }).output();
}

if (import.meta.main) await writeFiles();
