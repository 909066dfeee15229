/**
 * Keeps the scheduler from retrying those pending pods of the original that a drain can't help.
 * Otherwise each eviction and each rewind would retry all of them.
 */
import { tolerates } from "../../../api/kinds/pod/node_match.ts";
import type { KubeObject } from "../../../api/meta.ts";
import { matchesLabelSelector } from "../../../api/selector.ts";
import type { Pod } from "../../../api/types.ts";
import type { Scheduler } from "../../../../scheduler/mod.ts";

export const CORDON = { key: "node.kubernetes.io/unschedulable", effect: "NoSchedule" } as const;
/** Filters that keep rejecting a node until a pod leaves it, or the pod's spreading changes. */
const LASTING = new Set([
  ...["NodeResourcesFit", "NodePorts", "NodeAffinity", "TaintToleration", "NodeUnschedulable"],
  "PodTopologySpread",
]);
const HELD = "the drain can't help it";

export class HopelessPods {
  readonly #queue: Scheduler["queue"];
  readonly #pods: readonly Pod[];

  /** @param pending have been tried in the state to which all rewinds return */
  constructor({ queue }: Scheduler, pending: readonly Pod[]) {
    this.#queue = queue;
    this.#pods = pending.filter(({ metadata, spec }) => {
      const { pod, rejectedBy } = queue.find(metadata.uid!)?.entry ?? {};
      return pod?.group === "" && pod.nominatedNode === "" && rejectedBy!.size > 0 &&
        rejectedBy!.isSubsetOf(LASTING) && !spec.tolerations?.some((it) => tolerates(it, CORDON));
    });
  }

  /** Valid while no other pods than `leaving` leave their node, and no other node changes. */
  hold(cordoned: KubeObject, leaving: readonly Pod[], nowMillis: number): void {
    for (const pod of this.#pods) {
      if (changesSpreading(pod, cordoned, leaving)) this.#release(pod);
      else {
        const entry = this.#queue.take(pod.metadata.uid!);
        if (entry !== undefined) this.#queue.failed(entry, LASTING, nowMillis, HELD);
      }
    }
  }

  release(): void {
    for (const pod of this.#pods) this.#release(pod);
  }

  #release({ metadata: { uid = "" } }: Pod): void {
    if (this.#queue.find(uid)?.entry.gate === HELD) this.#queue.release(uid, true);
  }
}

/** False if the node is in none of the pod's domains, and no leaving pod counts in them. */
function changesSpreading({ metadata, spec }: Pod, node: KubeObject, leaving: readonly Pod[]) {
  const matchLabels = spec.nodeSelector;
  return spec.topologySpreadConstraints?.some(({ nodeAffinityPolicy, labelSelector }) =>
    nodeAffinityPolicy === "Ignore" ||
    matchesLabelSelector({ matchLabels }, node.metadata.labels) ||
    leaving.some(({ metadata: { namespace, labels } }) =>
      namespace === metadata.namespace && matchesLabelSelector(labelSelector, labels)
    )
  ) ?? false;
}
