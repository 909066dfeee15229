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

/**
 * A job is one pod, unless the nodes that are too small for it can hold it together. Then it has one
 * pod for each of the smallest nodes that it fills, and one for the rest. Such pods also fit on
 * larger nodes, so an added node never takes another one away from a job.
 * @param sizeOf the CPUs or GPUs of a node
 */
export function wholeNodeSplitter(
  nodes: readonly NodeRow[],
  sizeOf: (node: NodeRow) => number,
): Splitter {
  const shapes = shapesOf(nodes, sizeOf);
  return (amount, requests) => {
    if (shapes.length === 0 || amount <= shapes[0].size) return [amount];
    const small = shapes.filter(({ size }) => size < amount);
    const sizes = fill(small.filter((shape) => holdsItsShare(shape, amount, requests)), amount);
    if (sizes !== null) return sizes;
    if (small.length < shapes.length) return [amount];
    // The job is divided anyway, so that an error names the resource which its pods lack.
    return fill(small, amount) ?? [amount];
  };
}

/** @returns the part of an amount on each of the first nodes; null = they have too little */
function fill(shapes: readonly NodeShape[], amount: number): number[] | null {
  const total = shapes.reduce((sum, { size, count }) => sum + size * count, 0);
  if (total < amount) return null;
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

/** True if a node has the CPU and memory for a pod that fills it. */
function holdsItsShare(shape: NodeShape, amount: number, requests: Amounts): boolean {
  const share = shape.size / amount;
  return Math.round(share * requests.cpuMilli) <= shape.allocatable.cpuMilli &&
    Math.round(share * requests.memoryBytes) <= shape.allocatable.memoryBytes;
}
