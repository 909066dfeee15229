/**
 * A pod's resource requests: the sum of its containers, the maximum of its init containers,
 * sidecars in both, plus the overhead; during a resize, the maximum of requested, allocated and
 * actual resources. Ignores invalid quantities, which validation rejects.
 * Source: Kubernetes v1.36 component-helpers resource.PodRequests.
 */
import { findCondition } from "../api/conditions.ts";
import { equalJson } from "../api/json_values.ts";
import { milliOf, unitsOf } from "../api/quantity.ts";
import { DEFAULT_CPU_MILLI, DEFAULT_MEMORY_BYTES } from "../../scheduler/mod.ts";
import type { Resources, ScalarAmount } from "../../scheduler/mod.ts";
import type { Container, ContainerStatus, Pod, Quantities } from "../api/types.ts";

/** Resource name -> millicores for cpu, base units for the rest. */
type Amounts = Map<string, number>;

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
  const amounts: Amounts = new Map();
  for (const name in quantities) amounts.set(name, amountOf(name, quantities[name]));
  return amounts;
}

function add(to: Amounts, from: Amounts): void {
  for (const [name, amount] of from) to.set(name, (to.get(name) ?? 0) + amount);
}

function raise(to: Amounts, from: Amounts): void {
  for (const [name, amount] of from) {
    const have = to.get(name);
    if (have === undefined || amount > have) to.set(name, amount);
  }
}

function isResizeInfeasible(pod: Pod): boolean {
  return findCondition(pod.status?.conditions, "PodResizePending")?.reason === "Infeasible";
}

/**
 * The maximum of requested, actual and allocated resources; an infeasible request isn't counted.
 */
function effective(
  pod: Pod,
  specified: Quantities | undefined,
  used: Quantities | undefined,
  allocated: Quantities | undefined,
): Amounts {
  const amounts = isResizeInfeasible(pod) ? new Map<string, number>() : toAmounts(specified);
  raise(amounts, toAmounts(used));
  raise(amounts, toAmounts(allocated));
  return amounts;
}

/** True if the statuses of two pods have the same effect on their requests. */
export function useTheSame(a: Pod, b: Pod): boolean {
  if (a.status === b.status || !reportsUse(a) && !reportsUse(b)) return true;
  const first = a.status, second = b.status;
  return haveSameResources(first, second) &&
    sameUses(first?.containerStatuses, second?.containerStatuses) &&
    sameUses(first?.initContainerStatuses, second?.initContainerStatuses) &&
    isResizeInfeasible(a) === isResizeInfeasible(b);
}

const hasResources = (status: { readonly resources?: unknown } | undefined) =>
  status?.resources !== undefined;

function reportsUse({ status }: Pod): boolean {
  return hasResources(status) || status?.containerStatuses?.some(hasResources) === true ||
    status?.initContainerStatuses?.some(hasResources) === true;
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

function isSidecar(container: Container): boolean {
  return container.restartPolicy === "Always";
}

/** Amounts for a container without a request. */
type Defaults = ReadonlyMap<string, number>;
const NONE: Defaults = new Map();
const NONZERO: Defaults = new Map([["cpu", DEFAULT_CPU_MILLI], ["memory", DEFAULT_MEMORY_BYTES]]);

function sumContainers(pod: Pod, defaults: Defaults): Amounts {
  const { containers, initContainers = [] } = pod.spec;
  const statuses = new Map<string, ContainerStatus>();
  for (const status of pod.status?.containerStatuses ?? []) statuses.set(status.name, status);
  for (const status of pod.status?.initContainerStatuses ?? []) statuses.set(status.name, status);

  const amountsOf = (container: Container, resizable: boolean): Amounts => {
    const status = resizable ? statuses.get(container.name) : undefined;
    const specified = container.resources?.requests;
    const amounts = status?.resources === undefined
      ? toAmounts(specified)
      : effective(pod, specified, status.resources.requests, status.allocatedResources);
    for (const [name, amount] of defaults) if (!amounts.has(name)) amounts.set(name, amount);
    return amounts;
  };

  const total: Amounts = new Map();
  for (const container of containers) add(total, amountsOf(container, true));
  const sidecars: Amounts = new Map();
  const starting: Amounts = new Map();
  for (const container of initContainers) {
    const sidecar = isSidecar(container);
    const amounts = amountsOf(container, sidecar);
    if (sidecar) {
      add(total, amounts);
      add(sidecars, amounts);
      raise(starting, sidecars);
    } else {
      add(amounts, sidecars);
      raise(starting, amounts);
    }
  }
  raise(total, starting);
  return total;
}

function isPodLevel(name: string): boolean {
  return name === "cpu" || name === "memory" || name.startsWith("hugepages-");
}

function applyPodLevel(pod: Pod, total: Amounts): void {
  const specified = pod.spec.resources?.requests;
  if (specified === undefined) return;
  const used = pod.status?.resources;
  const amounts = used === undefined
    ? toAmounts(specified)
    : effective(pod, specified, used.requests, pod.status?.allocatedResources);
  for (const name of Object.keys(specified)) {
    if (isPodLevel(name)) total.set(name, amounts.get(name) ?? 0);
  }
}

function amountsOfPod(pod: Pod, defaults: Defaults): Amounts {
  const total = sumContainers(pod, defaults);
  applyPodLevel(pod, total);
  add(total, toAmounts(pod.spec.overhead));
  return total;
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
  return toResources(amountsOfPod(pod, NONE));
}

/** @returns cpu and memory requests with defaults for containers without one; scores use these. */
export function nonzeroRequests(
  pod: Pod,
): { readonly cpuMilli: number; readonly memoryBytes: number } {
  const amounts = amountsOfPod(pod, NONZERO);
  return { cpuMilli: amounts.get("cpu") ?? 0, memoryBytes: amounts.get("memory") ?? 0 };
}

/** @returns the allocatable resources of a node, and its number of pods. */
export function nodeAllocatable(
  quantities: Quantities | undefined,
): { readonly allocatable: Resources; readonly allowedPods: number } {
  const amounts = toAmounts(quantities);
  return { allocatable: toResources(amounts), allowedPods: amounts.get("pods") ?? 0 };
}
