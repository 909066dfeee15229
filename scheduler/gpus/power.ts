/**
 * Power consumption of a node by the requests of its pods: a processor or GPU in use counts as
 * fully loaded, any other as idle.
 * Source: Lettich et al., "Power- and Fragmentation-aware Online Scheduling for GPU Datacenters",
 * CCGrid 2025; watts from the manufacturers' data sheets as listed there.
 */
import type { NodeTable } from "../rows/node_table.ts";
import { GPU_MILLI } from "./gpu_row.ts";

export interface Watts {
  readonly idle: number;
  readonly full: number;
}

/** Xeon E5-2682 v4: 16 cores, each of two threads, which nodes offer as CPUs. */
const PROCESSOR: Watts = { idle: 15, full: 120 };
const PROCESSOR_MILLI = 32_000;

const GPUS: Readonly<Record<string, Watts>> = {
  T4: { idle: 10, full: 70 },
  A10: { idle: 30, full: 150 },
  P100: { idle: 25, full: 250 },
  V100: { idle: 30, full: 300 },
  V100M16: { idle: 30, full: 300 },
  V100M32: { idle: 30, full: 300 },
  A100: { idle: 50, full: 400 },
};
/** Lets scores compare nodes with other models. */
const OTHER_GPU: Watts = { idle: 25, full: 250 };

const byModel = new Map<string, Watts | null>();

/** @param model such as `A100`, `a100-40gb` or `Tesla-T4`. @returns null if it is unknown */
export function wattsOf(model: string): Watts | null {
  let watts = byModel.get(model);
  if (watts !== undefined) return watts;
  const word = model.toUpperCase().split(/[^A-Z0-9]+/).find((it) => Object.hasOwn(GPUS, it));
  byModel.set(model, watts = word === undefined ? null : GPUS[word]);
  return watts;
}

/** @returns a row's watts with the given additional CPU and newly used GPUs */
export function powerOf(table: NodeTable, row: number, cpuMilli = 0, wokenGpus = 0): number {
  const { cpuAllocatable, cpuRequested, gpus } = table;
  const processors = Math.ceil(cpuAllocatable[row] / PROCESSOR_MILLI);
  const wanted = Math.ceil((cpuRequested[row] + cpuMilli) / PROCESSOR_MILLI);
  const running = Math.min(wanted, processors);
  const cpuWatts = running * PROCESSOR.full + (processors - running) * PROCESSOR.idle;
  if (gpus.width === 0 || gpus.count[row] === 0) return cpuWatts;
  const { idle, full } = wattsOf(gpus.modelOf(row)) ?? OTHER_GPU;
  const idleGpus = gpus.wholeOf(row) - wokenGpus;
  return cpuWatts + idleGpus * idle + (gpus.count[row] - idleGpus) * full;
}

/** @returns watts that a pod adds to a row */
export function addedPower(
  table: NodeTable,
  row: number,
  cpuMilli: number,
  places: readonly number[],
): number {
  const { free, width } = table.gpus;
  const woken = places.filter((place) => free[row * width + place] === GPU_MILLI).length;
  return powerOf(table, row, cpuMilli, woken) - powerOf(table, row);
}
