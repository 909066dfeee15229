/** PURE. Divides a job that states only its total of CPUs or GPUs into pods for the given nodes. */
import type { NodeRow } from "../../../../scheduler/mod.ts";
import type { Amounts } from "./workload_builder.ts";

/** Nodes with the same resources. */
interface NodeShape {
  /** The CPUs or GPUs of each node. */
  readonly size: number;
  readonly allocatable: Amounts;
  readonly count: number;
}

/**
 * @param amount the job's CPUs or GPUs
 * @param requests the job's CPU and memory, which its pods share in proportion to their sizes
 * @returns the size of each pod
 */
export type Splitter = (amount: number, requests: Amounts) => number[];

/** The smallest nodes don't decide the size of pods if they have less than this share of the whole. */
const MINOR_SHARE = 0.25;

/**
 * A job is one pod, unless the nodes that are too small for it can hold it together. Then it has one
 * pod for each of the smallest nodes that it fills, and one for the rest. Such pods also fit on
 * larger nodes. A few small nodes count only for a job that needs them: pods of their sizes would
 * leave gaps on all other nodes.
 * @param sizeOf the CPUs or GPUs of a node
 */
export function wholeNodeSplitter(
  nodes: readonly NodeRow[],
  sizeOf: (node: NodeRow) => number,
): Splitter {
  const all = shapesOf(nodes, sizeOf);
  const major = withoutMinor(all);
  return (amount, requests) => {
    if (all.length === 0 || amount <= all[0].size) return [amount];
    const sizes = divide(major, amount, requests) ?? divide(all, amount, requests);
    if (sizes !== null) return sizes;
    if (amount <= all.at(-1)!.size) return [amount];
    // The job is divided anyway, so that an error names the resource which its pods lack.
    return fill(all, amount) ?? [amount];
  };
}

/** @returns the size of each pod; null = these nodes can't hold the job */
function divide(shapes: readonly NodeShape[], amount: number, requests: Amounts): number[] | null {
  const usable = shapes.filter((shape) => holdsItsShare(shape, amount, requests));
  const small = usable.filter(({ size }) => size < amount);
  return fill(small, amount) ?? (small.length < usable.length ? [amount] : null);
}

/** @returns the shapes without the smallest sizes that together have less than `MINOR_SHARE` */
function withoutMinor(shapes: readonly NodeShape[]): NodeShape[] {
  const least = MINOR_SHARE * capacityOf(shapes);
  const first = shapes.find((_, at) => capacityOf(shapes.slice(0, at + 1)) >= least);
  return shapes.filter(({ size }) => size >= first!.size);
}

function capacityOf(shapes: readonly NodeShape[]): number {
  return shapes.reduce((sum, { size, count }) => sum + size * count, 0);
}

/** @returns the part of an amount on each of the first nodes; null = they have too little */
function fill(shapes: readonly NodeShape[], amount: number): number[] | null {
  if (capacityOf(shapes) < amount) return null;
  const sizes: number[] = [];
  let rest = amount;
  for (const shape of shapes) {
    for (let used = 0; used < shape.count && rest > 0; used++) {
      const size = Math.min(shape.size, rest);
      sizes.push(size);
      rest -= size;
    }
  }
  // The largest pod is placed first, so that no smaller one takes the node that it needs.
  return sizes.sort((a, b) => b - a);
}

/** @returns the shapes from the smallest size up */
function shapesOf(nodes: readonly NodeRow[], sizeOf: (node: NodeRow) => number): NodeShape[] {
  const groups = Map.groupBy(
    nodes.filter((node) => sizeOf(node) > 0),
    (node) => `${sizeOf(node)} ${node.allocatable.cpuMilli} ${node.allocatable.memoryBytes}`,
  );
  const shapes = [...groups.values()].map((group) => ({
    size: sizeOf(group[0]),
    allocatable: group[0].allocatable,
    count: group.length,
  }));
  return shapes.sort((a, b) => a.size - b.size);
}

/** True if a node has the CPU and memory for as much of the job as fits its size. */
function holdsItsShare(shape: NodeShape, amount: number, requests: Amounts): boolean {
  const share = Math.min(1, shape.size / amount);
  return Math.round(share * requests.cpuMilli) <= shape.allocatable.cpuMilli &&
    Math.round(share * requests.memoryBytes) <= shape.allocatable.memoryBytes;
}
