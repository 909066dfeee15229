/**
 * Total requests and limits of a pod: of its containers, of the pod itself, and the overhead of its
 * runtime. Quotas, the scheduler and the kubelet all use `addUpPod`.
 * Source: component-helpers' resource (PodRequests, PodLimits), v1.37.
 */
import { findCondition } from "../../conditions.ts";
import { addQuantities, compareQuantities, milliOf } from "../../quantity.ts";
import type {
  Container,
  ContainerStatus,
  PodSpec,
  PodStatus,
} from "../../schema/generated/core_v1.ts";

/** `cpu` to `500m`, and so on. */
export type Amounts = Record<string, string>;

type Field = "requests" | "limits";
type Quantities = Readonly<Record<string, string | number>>;

/** The type in which amounts are added: exact quantities, or the scheduler's numbers. */
export interface Arithmetic<A> {
  readonly read: (resource: string, quantity: string | number) => A;
  readonly add: (left: A, right: A) => A;
  readonly isLess: (left: A, right: A) => boolean;
  readonly isZero: (amount: A) => boolean;
}

export interface Counting<A> {
  readonly field: Field;
  readonly arithmetic: Arithmetic<A>;
  /** The amounts of each container that has none of its own. */
  readonly defaults?: Quantities;
}

/** With a status, a pod also counts for the resources that it still has during a resize. */
export interface CountedPod {
  readonly spec: PodSpec;
  readonly status?: PodStatus;
}

const EXACT: Arithmetic<string> = {
  read: (_resource, quantity) => String(quantity),
  add: addQuantities,
  isLess: (left, right) => left !== right && compareQuantities(left, right) < 0,
  isZero: (amount) => milliOf(amount) === 0,
};

/** Amounts by resource. */
class Sum<A> {
  readonly amounts: Map<string, A>;
  readonly #arithmetic: Arithmetic<A>;

  constructor(arithmetic: Arithmetic<A>, amounts = new Map<string, A>()) {
    this.#arithmetic = arithmetic;
    this.amounts = amounts;
  }

  copy(): Sum<A> {
    return new Sum(this.#arithmetic, new Map(this.amounts));
  }

  addOne(name: string, quantity: string | number): void {
    const amount = this.#arithmetic.read(name, quantity);
    const known = this.amounts.get(name);
    this.amounts.set(name, known === undefined ? amount : this.#arithmetic.add(known, amount));
  }

  add(quantities: Quantities | undefined, defaults?: Quantities): this {
    for (const name in quantities) this.addOne(name, quantities[name]);
    for (const name in defaults) {
      if (quantities?.[name] === undefined) this.addOne(name, defaults[name]);
    }
    return this;
  }

  /** Takes each amount of the other sum that is larger. */
  raise(other: Sum<A>): void {
    for (const [name, amount] of other.amounts) {
      const known = this.amounts.get(name);
      if (known !== undefined && !this.#arithmetic.isLess(known, amount)) continue;
      this.amounts.set(name, amount);
    }
  }
}

/** Containers run together; an init container runs alone; sidecars run with both. */
function addUpContainers<A>(
  { containers = [], initContainers }: PodSpec,
  { arithmetic, defaults }: Counting<A>,
  quantitiesOf: (container: Container) => Quantities | undefined,
): Sum<A> {
  const total = new Sum(arithmetic);
  for (const container of containers) total.add(quantitiesOf(container), defaults);
  if (!initContainers?.length) return total;
  const sidecars = new Sum(arithmetic);
  const starting = new Sum(arithmetic);
  for (const container of initContainers) {
    const quantities = quantitiesOf(container);
    if (container.restartPolicy === "Always") {
      total.add(quantities, defaults);
      sidecars.add(quantities, defaults);
    } else {
      starting.raise(sidecars.copy().add(quantities, defaults));
    }
  }
  total.raise(starting);
  return total;
}

export function isResizeInfeasible(status: PodStatus | undefined): boolean {
  return findCondition(status?.conditions, "PodResizePending")?.reason === "Infeasible";
}

function hasSize({ resources, allocatedResources }: PodStatus | ContainerStatus): boolean {
  return resources !== undefined || allocatedResources !== undefined;
}

/** True if a status has the allocated or actual resources of the pod or of a container. */
export function reportsSize(status: PodStatus | undefined): boolean {
  if (status === undefined) return false;
  return hasSize(status) || status.containerStatuses?.some(hasSize) === true ||
    status.initContainerStatuses?.some(hasSize) === true;
}

/**
 * The largest of three totals: specified, allocated and in use. So a resize that moves a CPU to
 * another container changes nothing. The spec of an infeasible resize does not count.
 */
function largestTotal<A>({ spec, status }: CountedPod, counting: Counting<A>): Sum<A> {
  const { field } = counting;
  const isInfeasible = isResizeInfeasible(status);
  const specified = ({ resources }: Container) => isInfeasible ? undefined : resources?.[field];
  const total = addUpContainers(spec, counting, specified);
  if (!reportsSize(status)) return total;
  const statuses = new Map<string, ContainerStatus>();
  for (const one of status?.initContainerStatuses ?? []) statuses.set(one.name, one);
  for (const one of status?.containerStatuses ?? []) statuses.set(one.name, one);
  const allocated = (container: Container) => {
    const reported = field === "requests" ? statuses.get(container.name) : undefined;
    return reported?.allocatedResources ?? specified(container);
  };
  const used = (container: Container) =>
    statuses.get(container.name)?.resources?.[field] ?? allocated(container);
  total.raise(addUpContainers(spec, counting, used));
  if (field === "requests") total.raise(addUpContainers(spec, counting, allocated));
  return total;
}

/** The amounts of the pod's own `resources` replace the sums of its containers. */
function applyPodLevel<A>(
  total: Sum<A>,
  { spec, status }: CountedPod,
  { arithmetic, field }: Counting<A>,
): void {
  const specified = spec.resources?.[field];
  if (specified === undefined) return;
  const own = new Sum(arithmetic);
  if (status?.resources === undefined || !isResizeInfeasible(status)) own.add(specified);
  if (status?.resources !== undefined) {
    own.raise(new Sum(arithmetic).add(status.resources[field]));
    if (field === "requests") own.raise(new Sum(arithmetic).add(status.allocatedResources));
  }
  for (const [name, amount] of own.amounts) {
    if (Object.hasOwn(specified, name)) total.amounts.set(name, amount);
  }
}

/** @returns the pod's total by resource, with its overhead; a limit that is not set has none */
export function addUpPod<A>(pod: CountedPod, counting: Counting<A>): ReadonlyMap<string, A> {
  const total = largestTotal(pod, counting);
  applyPodLevel(total, pod, counting);
  const { overhead } = pod.spec;
  for (const name in overhead) {
    const amount = total.amounts.get(name);
    const isUnset = amount === undefined || counting.arithmetic.isZero(amount);
    if (counting.field === "requests" || !isUnset) total.addOne(name, overhead[name]);
  }
  return total.amounts;
}

/** `addUpPod` with exact quantities. */
export function podTotalWithOverhead(spec: PodSpec, field: Field, status?: PodStatus): Amounts {
  return Object.fromEntries(addUpPod({ spec, status }, { field, arithmetic: EXACT }));
}

/** The total without the overhead. */
export function podTotal(
  { containers, initContainers, resources }: PodSpec,
  field: Field,
): Amounts {
  return podTotalWithOverhead({ containers, initContainers, resources }, field);
}

/** The total without the overhead and the pod's own `resources`. */
export function containersTotal({ containers, initContainers }: PodSpec, field: Field): Amounts {
  return podTotalWithOverhead({ containers, initContainers }, field);
}
