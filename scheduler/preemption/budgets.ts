/** PodDisruptionBudgets, and the pods whose eviction would break one. */

import { BySelector } from "../rows/by_label.ts";
import type { PodRow, PodSpecRow, Requirement } from "../rows/pod_row.ts";
import { matchesLabels } from "../rows/selector.ts";

/** A PodDisruptionBudget as preemption sees it. */
export interface DisruptionBudget {
  readonly namespace: string;
  /** null or empty = means no pod. */
  readonly selector: readonly Requirement[] | null;
  readonly disruptionsAllowed: number;
  /** Names of pods whose eviction is already counted. */
  readonly disruptedPods: readonly string[];
}

export type Budgets = readonly DisruptionBudget[];

/** Finds the budgets of a pod; it reads only the namespaces that it is asked for. */
class BudgetIndex {
  readonly #byNamespace: ReadonlyMap<string, Budgets>;
  readonly #bySelector = new Map<string, BySelector<DisruptionBudget>>();
  readonly #bySpec = new WeakMap<PodSpecRow, Budgets>();

  constructor(budgets: Budgets) {
    this.#byNamespace = Map.groupBy(budgets, ({ namespace }) => namespace);
  }

  of(spec: PodSpecRow): Budgets {
    let own = this.#bySpec.get(spec);
    if (own === undefined) {
      own = this.#in(spec.namespace).candidates(spec.labels)
        .filter(({ selector }) => matchesLabels(selector, spec.labels));
      this.#bySpec.set(spec, own);
    }
    return own;
  }

  #in(namespace: string): BySelector<DisruptionBudget> {
    let filed = this.#bySelector.get(namespace);
    if (filed === undefined) {
      this.#bySelector.set(namespace, filed = new BySelector());
      for (const budget of this.#byNamespace.get(namespace) ?? []) {
        if (budget.selector?.length) filed.add(budget.selector, budget);
      }
    }
    return filed;
  }
}

const indexes = new WeakMap<Budgets, BudgetIndex>();

function indexOf(budgets: Budgets): BudgetIndex {
  let index = indexes.get(budgets);
  if (index === undefined) indexes.set(budgets, index = new BudgetIndex(budgets));
  return index;
}

/** True if evicting the pod breaks a budget, whichever other pods are evicted. */
export function isProtected(pod: PodRow, budgets: Budgets): boolean {
  return budgets.length > 0 &&
    indexOf(budgets).of(pod.template.spec).some((budget) =>
      budget.disruptionsAllowed <= 0 && !budget.disruptedPods.includes(pod.name)
    );
}

/** Splits potential victims by whether evicting them, in this order, would break a budget. */
export function splitByBudget(
  pods: readonly PodRow[],
  budgets: Budgets,
): { readonly violating: readonly PodRow[]; readonly free: readonly PodRow[] } {
  if (budgets.length === 0) return { violating: [], free: pods };
  const index = indexOf(budgets);
  const allowed = new Map<DisruptionBudget, number>();
  const violating: PodRow[] = [];
  const free: PodRow[] = [];
  for (const pod of pods) {
    let violates = false;
    for (const budget of index.of(pod.template.spec)) {
      if (budget.disruptedPods.includes(pod.name)) continue;
      const left = (allowed.get(budget) ?? budget.disruptionsAllowed) - 1;
      if (left < 0) violates = true;
      else allowed.set(budget, left);
    }
    (violates ? violating : free).push(pod);
  }
  return { violating, free };
}

/**
 * Counts evictions against budgets, whose status already accounts for terminating pods.
 * @returns the same array if no budget changes, so that cached trials stay valid
 */
export function budgetsAfter(victims: readonly PodRow[], budgets: Budgets): Budgets {
  const changed = new Map<DisruptionBudget, DisruptionBudget>();
  for (const { name, template, terminating } of victims) {
    if (terminating) continue;
    for (const budget of indexOf(budgets).of(template.spec)) {
      const { disruptionsAllowed, disruptedPods } = changed.get(budget) ?? budget;
      if (disruptionsAllowed <= 0 || disruptedPods.includes(name)) continue;
      changed.set(budget, { ...budget, disruptionsAllowed: disruptionsAllowed - 1 });
    }
  }
  return changed.size === 0 ? budgets : budgets.map((budget) => changed.get(budget) ?? budget);
}
