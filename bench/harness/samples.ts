/** Repeated runs of a row: their order, and their medians. All published timings are made here. */
import { type DataItem, type Sample, summarize } from "./result.ts";

/** The fewest runs whose median ignores a disturbed one. */
export const MIN_RUNS = 3;

type Medians = Required<Pick<DataItem, "data" | "samples">>;

/**
 * Measures each side once per round, so that a change of the machine's speed affects all of them.
 * @returns the results of each side
 */
export async function alternate<Side, T>(
  sides: readonly Side[],
  rounds: number,
  measure: (side: Side, round: number) => Promise<T>,
): Promise<T[][]> {
  const found = sides.map((): T[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [at, side] of sides.entries()) found[at].push(await measure(side, round));
  }
  return found;
}

export function medianOf(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
}

/** @returns the median of each value, over the runs that have it */
export function mediansOf(runs: readonly Sample[]): Medians {
  const samples: Record<string, number[]> = {};
  for (const [name, value] of runs.flatMap(Object.entries)) (samples[name] ??= []).push(value);
  const medians = Object.entries(samples).map(([name, values]) => [name, medianOf(values)]);
  return { data: Object.fromEntries(medians), samples };
}

/**
 * @param main the name of the row's main value
 * @returns its summary, and the medians of all values; those of the peer with the prefix `Peer`
 */
export function combineSamples(
  main: string,
  ours: readonly Sample[],
  theirs: readonly Sample[] = [],
): Medians {
  const prefixed = (run: Sample) =>
    Object.fromEntries(Object.entries(run).map(([name, value]) => [`Peer${name}`, value]));
  const { data, samples } = mediansOf([
    ...ours.map((run) => ({ Perc50: run[main], ...run })),
    ...theirs.map((run) => ({ ...prefixed(run), Peer: run[main] })),
  ]);
  return { data: { ...summarize(samples.Perc50), ...data }, samples };
}

/** The same for a row with one value. */
export function combineValues(ours: readonly number[], theirs: readonly number[] = []): Medians {
  const [own, peer] = [ours, theirs].map((values) => values.map((Value) => ({ Value })));
  return combineSamples("Value", own, peer);
}
