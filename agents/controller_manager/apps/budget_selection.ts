/** PURE. Finds the pods of a budget, and the budgets of a pod or of its controller. */
import type { KubeObject } from "../../api/meta.ts";
import { disruptionBudgets, pods, replicaSets } from "../../api/resources.ts";
import { fromLabelSelector } from "../../api/selector.ts";
import type { Pod, PodDisruptionBudget } from "../../api/types.ts";
import { objectKey } from "../../client/lister.ts";
import type { View } from "../../runtime/controller.ts";
import { ownedBy, SPEC_SELECTOR } from "../ownership.ts";

export function podsOf({ metadata, spec }: PodDisruptionBudget, view: View): readonly Pod[] {
  const selector = fromLabelSelector(spec.selector);
  if (selector === null) return [];
  return view.select<Pod>(pods, { namespace: metadata.namespace, selector });
}

export function budgetsOf(pod: KubeObject, view: View): readonly PodDisruptionBudget[] {
  return view.selecting(disruptionBudgets, SPEC_SELECTOR, pod);
}

/** Keys of the budgets that count the replicas of a controller of pods, or of a Deployment. */
export function budgetsOfController(controller: KubeObject, view: View): string[] {
  const owned = [controller, ...ownedBy(controller, replicaSets, view)]
    .flatMap((owner) => ownedBy(owner, pods, view));
  // Replicas usually share one object with their labels.
  const budgets = owned.filter((pod, at) =>
    at === 0 || pod.metadata.labels !== owned[at - 1].metadata.labels
  )
    .flatMap((pod) => budgetsOf(pod, view));
  return [...new Set(budgets)].map(objectKey);
}
