/** The runs behind a result: if they are enough to publish it, and how a page describes them. */
import { figuresOf } from "../harness/figures.ts";
import { type BenchResult, type DataItem, QUICK_RUN } from "../harness/result.ts";
import { MIN_RUNS } from "../harness/samples.ts";
import { PUBLISHED } from "./published.ts";

/** Their results lack the values of each run. The pages say so until new results replace them. */
const COMMITS_WITHOUT_SAMPLES = ["f13c1fe1", "1330a9eb", "2cebd82c"];

/** @returns the fewest runs of any value, of either side; 0 if they are not recorded */
function runsOf({ samples = {} }: DataItem): number {
  const counts = Object.values(samples).map(({ length }) => length);
  return counts.length === 0 ? 0 : Math.min(...counts);
}

/** False for simulations, whose results don't depend on the machine. */
export function isTimed(id: string): boolean {
  return PUBLISHED.some((bench) => bench.id === id && bench.subject !== undefined);
}

/** @returns why a result must not be published, null if it can be */
export function findSamplingProblem(id: string, { commit, dataItems }: BenchResult): string | null {
  if (!isTimed(id) || COMMITS_WITHOUT_SAMPLES.includes(commit)) return null;
  const item = dataItems.find((it) =>
    runsOf(it) < MIN_RUNS || it.labels.Name.startsWith(QUICK_RUN)
  );
  if (item === undefined) return null;
  return `${id}.json: a published row needs ${MIN_RUNS} runs at full size; "${item.labels.Name}" ` +
    `records ${runsOf(item)}. Measure it with: deno task bench --write --only ${id}`;
}

export function isSingleSample(item: DataItem): boolean {
  return (figuresOf(item)[0].ownRuns?.length ?? 1) < 2;
}

/** @returns a sentence about the tables of these rows */
export function describeSampling(items: readonly DataItem[]): string {
  const runs = items.map(runsOf);
  const [least, most] = [Math.min(...runs), Math.max(...runs)];
  if (least > 1) return `Medians of ${least < most ? "at least " : ""}${least} runs, with ranges.`;
  const single = "**single samples**, which can differ by half";
  if (items.every(isSingleSample)) return `These are ${single}.`;
  if (!items.some(isSingleSample)) return "Medians; only some ranges were recorded.";
  return `Rows with a range are medians; the others are ${single}.`;
}
