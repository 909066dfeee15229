/** The tables of `bench/cores.ts`. */
import { formatNumber } from "./format_number.ts";
import type { DataItem } from "./result.ts";

type Column = readonly [head: string, cell: (item: DataItem) => string | number];

const RATE: Column = ["requests/s", ({ data }) => data.Rate];
const ALL_THREADS: Column = ["all threads, µs", ({ data }) => data.CpuMicros];
const WORKERS: Column = ["workers", ({ labels }) => labels.Workers];

const COLUMNS: Readonly<Record<string, readonly Column[]>> = {
  curve: [
    ["create a pod on", ({ labels }) => labels.Server],
    ["cores", ({ labels }) => labels.Cpus],
    ...[RATE, ALL_THREADS],
  ],
  workers: [
    ["what", ({ labels }) => labels.Name],
    ["connections", ({ labels }) => labels.Connections],
    ...[WORKERS, RATE, ALL_THREADS],
    ["main thread, µs", ({ data }) => data.MainMicros],
    ["workers, µs", ({ data }) => data.WorkerMicros],
    ["limit on any machine, calculated", ({ data }) => 1e6 / data.MainMicros],
  ],
  memory: [
    ["what", ({ labels }) => labels.Name],
    WORKERS,
    ["kB", ({ data }) => data.KbPerPod],
    ["whole process, MB", ({ data }) => data.ResidentMb],
    ["without pods, MB", ({ data }) => data.EmptyMb],
  ],
};

/** @returns a table with its head for each part that has results */
export function coreTables(items: readonly DataItem[]): string[][][] {
  return [...Map.groupBy(items, ({ labels }) => labels.Part)].map(([part, rows]) => {
    const text = (value: string | number) =>
      typeof value === "number" ? formatNumber(value) : value;
    const byName = [...Map.groupBy(rows, ({ labels }) => labels.Name).values()].flat();
    return [
      COLUMNS[part].map(([head]) => head),
      ...byName.map((item) => COLUMNS[part].map(([, cell]) => text(cell(item)))),
    ];
  });
}
