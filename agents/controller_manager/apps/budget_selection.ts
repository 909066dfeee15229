/** PURE. Finds the pods of a budget and the budgets of a pod without reading their whole namespace. */
import type { KubeObject } from "../../api/meta.ts";
import { disruptionBudgets, pods } from "../../api/resources.ts";
import { fromLabelSelector, matchesLabels, matchesLabelSelector } from "../../api/selector.ts";
import type { Pod, PodDisruptionBudget } from "../../api/types.ts";
import type { View } from "../../runtime/controller.ts";

const BY_LABEL = "label";

export const POD_INDEXES = { [BY_LABEL]: labelsOf };
/** A budget is indexed by one label that it requires, or else by its namespace. */
export const BUDGET_INDEXES = {
  [BY_LABEL]: (budget: KubeObject): string[] => [
    requiredBy(budget).at(-1) ?? budget.metadata.namespace!,
  ],
};

export function podsOf(budget: PodDisruptionBudget, view: View): readonly Pod[] {
  const selector = fromLabelSelector(budget.spec.selector);
  if (selector === null) return [];
  const [fewest = view.list<Pod>(pods, budget.metadata.namespace)] = requiredBy(budget)
    .map((value) => view.byIndex<Pod>(pods, { index: BY_LABEL, value }))
    .sort((a, b) => a.length - b.length);
  return fewest.filter((pod) => matchesLabels(selector, pod.metadata.labels));
}

export function budgetsOf(pod: KubeObject, view: View): PodDisruptionBudget[] {
  const found: PodDisruptionBudget[] = [];
  for (const value of [pod.metadata.namespace!, ...labelsOf(pod)]) {
    const at = { index: BY_LABEL, value };
    for (const budget of view.byIndex<PodDisruptionBudget>(disruptionBudgets, at)) {
      if (matchesLabelSelector(budget.spec.selector, pod.metadata.labels)) found.push(budget);
    }
  }
  return found;
}

/** Each change of a pod needs its values several times, and a new string is slow to look up. */
let last: Pick<KubeObject["metadata"], "namespace" | "labels"> & { values: readonly string[] } = {
  values: [],
};

function labelsOf({ metadata: { namespace, labels } }: KubeObject): readonly string[] {
  if (labels !== last.labels || namespace !== last.namespace) {
    last = { namespace, labels, values: valuesOf(namespace, labels) };
  }
  return last.values;
}

function requiredBy({ metadata, spec }: KubeObject): string[] {
  return valuesOf(metadata.namespace, spec.selector?.matchLabels);
}

function valuesOf(namespace = "", labels: Readonly<Record<string, string>> = {}): string[] {
  const values: string[] = [];
  for (const key in labels) values.push(`${namespace} ${key}=${labels[key]}`);
  return values;
}
