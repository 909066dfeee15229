/**
 * PURE. Decides about the NetworkPolicies that have left their file or chart while a workload of
 * their namespace is kept for its data. No client gains access to its pods through a removal, and
 * a client loses its access if the policy that allows it is removed without the workload.
 */
import type { KubeObject } from "../../api/meta.ts";
import { matchesLabelSelector } from "../../api/selector.ts";
import { neededBy } from "./plan_removal.ts";

export type PodLabels = Readonly<Record<string, string>>;

/** A workload, or an operator's object, that stays only for its data. */
export interface KeptWorkload {
  readonly uid: string;
  /** The labels of its pods and pod templates in the namespace; empty = unknown. */
  readonly pods: readonly PodLabels[];
}

/** The objects of one namespace. */
export interface PoliciesState {
  /** The policies that Balsa has kept, and that no file or chart has. */
  readonly left: readonly KubeObject[];
  /** All other policies. */
  readonly others: readonly KubeObject[];
  readonly workloads: readonly KeptWorkload[];
}

export interface PolicyChanges {
  readonly deleted: readonly KubeObject[];
  /** They lose their rules, so that they isolate their pods and allow nothing. */
  readonly closed: readonly KubeObject[];
}

export function planPolicies({ left, others, workloads }: PoliciesState): PolicyChanges {
  const deleted: KubeObject[] = [];
  const closed: KubeObject[] = [];
  const revoked: KubeObject[] = [];
  const staying = [...others];
  const keptPods = workloads.flatMap(({ pods }) => pods);
  for (const policy of left) {
    if (workloads.some((one) => hasLeftWith(policy, one))) staying.push(policy);
    else if (!keptPods.some((labels) => selects(policy, labels))) deleted.push(policy);
    else if (hasRules(policy)) revoked.push(policy);
    else staying.push(policy);
  }
  for (const policy of revoked) {
    const selected = keptPods.filter((labels) => selects(policy, labels));
    const isRedundant = typesOf(policy).every((type) =>
      selected.every((labels) => staying.some((one) => isolates(one, labels, type)))
    );
    if (isRedundant) deleted.push(policy);
    else {
      closed.push(policy);
      staying.push(policy);
    }
  }
  return { deleted, closed };
}

/** An operator can create pods later, and their labels are unknown until then. */
function hasLeftWith(policy: KubeObject, { pods, uid }: KeptWorkload): boolean {
  const mightSelect = pods.length === 0 || pods.some((labels) => selects(policy, labels));
  return mightSelect && neededBy(policy).includes(uid);
}

function selects({ spec }: KubeObject, labels: PodLabels): boolean {
  return matchesLabelSelector(spec.podSelector ?? {}, labels);
}

function isolates(policy: KubeObject, labels: PodLabels, type: string): boolean {
  return selects(policy, labels) && typesOf(policy).includes(type);
}

function typesOf({ spec }: KubeObject): readonly string[] {
  return spec.policyTypes;
}

function hasRules({ spec }: KubeObject): boolean {
  return spec.ingress?.length > 0 || spec.egress?.length > 0;
}
