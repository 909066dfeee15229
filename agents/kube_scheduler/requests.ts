/**
 * The requests of a pod and the resources of a node, as numbers. Ignores invalid quantities, which
 * validation rejects.
 */
import { equalJson } from "../api/json_values.ts";
import {
  addUpPod,
  type Arithmetic,
  type Counting,
  isResizeInfeasible,
  reportsSize,
} from "../api/kinds/pod/totals.ts";
import { milliOf, unitsOf } from "../api/quantity.ts";
import { DEFAULT_CPU_MILLI, DEFAULT_MEMORY_BYTES } from "../../scheduler/mod.ts";
import type { Resources, ScalarAmount } from "../../scheduler/mod.ts";
import type { ContainerStatus, Pod, Quantities } from "../api/types.ts";

/** Resource name -> millicores for cpu, base units for the rest. */
type Amounts = ReadonlyMap<string, number>;

/** Larger than the capacity of any node: 4 PiB, or as many cores. */
const MAX_AMOUNT = 2 ** 52;
const MEMO_LIMIT = 4096;
const memo = new Map<string, number>();

/** Cached: a cluster has few distinct quantities, and parsing one takes a microsecond. */
function amountOf(name: string, quantity: string | number): number {
  const key = name === "cpu" ? `c${quantity}` : `${quantity}`;
  let amount = memo.get(key);
  if (amount === undefined) {
    amount = bounded(name === "cpu" ? milliOf(quantity) : unitsOf(quantity));
    if (memo.size >= MEMO_LIMIT) memo.clear();
    memo.set(key, amount);
  }
  return amount;
}

/** Limited so that sums of valid quantities stay exact integers in doubles. */
function bounded(amount: number): number {
  return Number.isNaN(amount) ? 0 : Math.min(Math.max(Math.ceil(amount), 0), MAX_AMOUNT);
}

function toAmounts(quantities: Quantities | undefined): Amounts {
  const amounts = new Map<string, number>();
  for (const name in quantities) amounts.set(name, amountOf(name, quantities[name]));
  return amounts;
}

const NUMBERS: Arithmetic<number> = {
  read: amountOf,
  add: (left, right) => left + right,
  isLess: (left, right) => left < right,
  isZero: (amount) => amount === 0,
};
const REQUESTS: Counting<number> = { field: "requests", arithmetic: NUMBERS };
const NONZERO_REQUESTS: Counting<number> = {
  ...REQUESTS,
  defaults: { cpu: `${DEFAULT_CPU_MILLI}m`, memory: DEFAULT_MEMORY_BYTES },
};

/** True if the statuses of two pods have the same effect on their requests. */
export function useTheSame(a: Pod, b: Pod): boolean {
  const first = a.status;
  const second = b.status;
  if (first === second) return true;
  if (isResizeInfeasible(first) !== isResizeInfeasible(second)) return false;
  if (!reportsSize(first) && !reportsSize(second)) return true;
  return haveSameResources(first, second) &&
    sameUses(first?.containerStatuses, second?.containerStatuses) &&
    sameUses(first?.initContainerStatuses, second?.initContainerStatuses);
}

type Use = Partial<Record<"resources" | "allocatedResources", unknown>> | undefined;

function haveSameResources(a: Use, b: Use): boolean {
  return equalJson(a?.resources, b?.resources) &&
    equalJson(a?.allocatedResources, b?.allocatedResources);
}

function sameUses(a?: readonly ContainerStatus[], b?: readonly ContainerStatus[]): boolean {
  const count = a?.length ?? 0;
  if (count !== (b?.length ?? 0)) return false;
  for (let at = 0; at < count; at++) {
    if (a![at].name !== b![at].name || !haveSameResources(a![at], b![at])) return false;
  }
  return true;
}

const NATIVE = new Set(["cpu", "memory", "ephemeral-storage", "pods", "storage"]);

function isScalar(name: string): boolean {
  return !NATIVE.has(name) &&
    (name.includes("/") || name.startsWith("hugepages-") || name.startsWith("attachable-volumes-"));
}

function toResources(amounts: Amounts): Resources {
  const scalars: ScalarAmount[] = [];
  for (const [name, amount] of amounts) if (isScalar(name)) scalars.push({ name, amount });
  scalars.sort((a, b) => a.name < b.name ? -1 : 1);
  return {
    cpuMilli: amounts.get("cpu") ?? 0,
    memoryBytes: amounts.get("memory") ?? 0,
    ephemeralBytes: amounts.get("ephemeral-storage") ?? 0,
    scalars,
  };
}

/** @returns the requests of the pod. */
export function podRequests(pod: Pod): Resources {
  return toResources(addUpPod(pod, REQUESTS));
}

/** @returns cpu and memory requests with defaults for containers without one; scores use these. */
export function nonzeroRequests(
  pod: Pod,
): { readonly cpuMilli: number; readonly memoryBytes: number } {
  const amounts = addUpPod(pod, NONZERO_REQUESTS);
  return { cpuMilli: amounts.get("cpu") ?? 0, memoryBytes: amounts.get("memory") ?? 0 };
}

/** @returns the allocatable resources of a node, and its number of pods. */
export function nodeAllocatable(
  quantities: Quantities | undefined,
): { readonly allocatable: Resources; readonly allowedPods: number } {
  const amounts = toAmounts(quantities);
  return { allocatable: toResources(amounts), allowedPods: amounts.get("pods") ?? 0 };
}
