/** PURE. The figures of a result's rows beside those of the peer, and their tables. */
import { formatMedian, formatNumber } from "./format_number.ts";
import type { DataItem } from "./result.ts";
import { medianOf } from "./samples.ts";

/** One measured value of a row. */
export interface Figure {
  readonly row: string;
  /** Absent for the row's main value. */
  readonly measure?: string;
  readonly unit: string;
  readonly own: number;
  readonly peer?: number;
  /** The recorded values behind each median. */
  readonly ownRuns?: readonly number[];
  readonly peerRuns?: readonly number[];
  readonly peerName?: string;
}

/** The peer's value has the key with the prefix `Peer`. */
export type Measure = readonly [key: string, name: string, unit: string];

/** Values in addition to a row's main one. */
const MEASURES: readonly Measure[] = [
  ["CpuMicros", "CPU time", "µs"],
  ["CpuSeconds", "CPU time", "s"],
  ["ThreadMicros", "busiest thread", "µs"],
  ["ResidentMb", "memory", "MB"],
  ["EventsPerPod", "Events", "per pod"],
  ["JsonKb", "JSON of a pod", "kB"],
  ["WrittenKb", "written", "kB"],
  ["TransferMbPerSecond", "transfers", "MB/s"],
  ["LatencyPerc99", "p99 at full load", "ms"],
  ["EqualRatePerc50", "p50 at equal rates", "ms"],
  ["EqualRatePerc99", "p99 at equal rates", "ms"],
  ["OneClientPerc50", "p50 with one client", "ms"],
];

/** True if less is better. */
export function isCost(unit: string): boolean {
  return /^(ns|µs|ms|s|bytes|kB|MB(?!\/s)|MiB|% of a core|requests per|violations)\b/.test(unit);
}

export function mainOf({ data }: DataItem): number | undefined {
  // Only a row with `Min` is a summary of samples; in others, `Perc50` is of single events.
  return "Min" in data ? data.Perc50 ?? data.Average : data.Average ?? data.Rate;
}

/** @returns the main value first */
export function figuresOf(item: DataItem): Figure[] {
  const { data, labels, samples, unit } = item;
  const names = { row: labels.Name, peerName: labels.Peer };
  const peerOf = (key: string) => ({ peer: data[key], peerRuns: samples?.[key] });
  const others = MEASURES.filter(([key]) => key in data)
    .map(([key, measure, unit]) => (
      { ...names, measure, unit, own: data[key], ownRuns: samples?.[key], ...peerOf(`Peer${key}`) }
    ));
  const isRepeated = data.Min < data.Max || Number(labels.Samples) > 1;
  const extremes = isRepeated ? [data.Min, data.Max] : undefined;
  const ownRuns = samples?.Perc50 ?? samples?.Average ?? extremes;
  return [{ ...names, unit, own: mainOf(item)!, ownRuns, ...peerOf("Peer") }, ...others];
}

type Sides = Pick<Figure, "own" | "ownRuns" | "peer" | "peerRuns" | "unit">;

/** The ratio of each run and the peer's run of the same round; of the medians without such pairs. */
function ratiosOf({ own, ownRuns = [], peer = NaN, peerRuns = [], unit }: Sides): number[] {
  const ratio = (ours: number, theirs: number) => isCost(unit) ? theirs / ours : ours / theirs;
  const isPaired = ownRuns.length > 0 && ownRuns.length === peerRuns.length;
  return isPaired ? ownRuns.map((ours, at) => ratio(ours, peerRuns[at])) : [ratio(own, peer)];
}

/**
 * The median of the pairs' ratios, which a change of the machine's speed between rounds doesn't
 * affect. Above 1 is in Balsa's favour; NaN without a peer.
 */
export function ratioOf(figure: Sides): number {
  return medianOf(ratiosOf(figure));
}

export function formatRatio(ratio: number): string {
  if (!Number.isFinite(ratio)) return "";
  return `${ratio < 10 ? ratio.toFixed(ratio < 1.1 ? 2 : 1) : formatNumber(ratio)}×`;
}

/** The ratio, which is uncertain if each side has won a pair. */
export function formatOutcome(figure: Figure): string {
  const ratios = ratiosOf(figure);
  const isUncertain = Math.min(...ratios) < 1 && Math.max(...ratios) > 1;
  return formatRatio(ratioOf(figure)) + (isUncertain ? " (uncertain)" : "");
}

/** @returns the cells of Balsa, the peer and the ratio */
export function cellsOf(figure: Figure): string[] {
  const [own, peer = ""] = formatSides(figure, figure.unit);
  return [own, peer, formatOutcome(figure)];
}

/** @returns the table of main values, and that of other values if there are any; with their heads */
export function resultTables(items: readonly DataItem[]): string[][][] {
  const rows = items.map(figuresOf);
  const hasPeer = rows.some(([{ peer }]) => peer !== undefined);
  const main = [
    ["what", "Balsa", "peer", "ratio"],
    ...rows.map(([figure]) => [figure.row, ...cellsOf(figure)]),
  ].map((cells) => hasPeer ? cells : cells.slice(0, 2));
  const headOf = ({ measure, unit }: Figure) => `${measure}, ${unit}`;
  const heads = [...new Set(rows.flatMap((figures) => figures.slice(1).map(headOf)))];
  if (heads.length === 0) return [main];
  const others = rows.filter((figures) => figures.length > 1).map((figures) => [
    figures[0].row,
    ...heads.map((head) => formatPair(figures.find((figure) => headOf(figure) === head))),
  ]);
  return [main, [[hasPeer ? "Balsa / peer" : "what", ...heads], ...others]];
}

function formatPair(figure: Figure | undefined): string {
  return figure === undefined ? "" : formatSides(figure, "").join(" / ");
}

function formatSides({ own, ownRuns, peer, peerRuns }: Figure, unit: string): string[] {
  const ours = formatMedian(own, ownRuns, unit);
  return peer === undefined ? [ours] : [ours, formatMedian(peer, peerRuns, unit)];
}
