/**
 * PURE. Finds waiting pods that have room on a node, by their requests, node affinity and
 * tolerations. A scheduler that sleeps despite such a pod might be waiting for one of its timers.
 */
import { nodeMatcher, tolerates } from "../../../api/kinds/pod/node_match.ts";
import { podTotalWithOverhead } from "../../../api/kinds/pod/totals.ts";
import type { KubeObject } from "../../../api/meta.ts";
import { milliOf } from "../../../api/quantity.ts";
import type { Taint, Toleration } from "../../../api/types.ts";

type Amounts = readonly (readonly [resource: string, milli: number])[];

interface Pod {
  readonly object: KubeObject;
  readonly requests: Amounts;
}

export class OpenRoom {
  readonly #nodes = new Map<string, KubeObject>();
  /** Requests of the pods of each node, by resource. */
  readonly #used = new Map<string, Map<string, number>>();
  /** Both by uid. */
  readonly #waiting = new Map<string, Pod>();
  readonly #bound = new Map<string, Pod>();
  /** Only these can have changed the result since `dismiss`. */
  readonly #newPods = new Set<string>();
  readonly #changedNodes = new Set<string>();
  #bindings = 0;

  /** Number of waiting pods that were bound so far. */
  get bindings(): number {
    return this.#bindings;
  }

  /** @param node null = it was deleted */
  setNode(name: string, node: KubeObject | null): void {
    if (node === null) this.#nodes.delete(name);
    else this.#nodes.set(name, node);
    this.#changedNodes.add(name);
  }

  /** @param object null = it was deleted */
  setPod(uid: string, object: KubeObject | null): void {
    const bound = this.#bound.get(uid);
    if (object === null || /^(Succeeded|Failed)$/.test(object.status?.phase)) {
      this.#waiting.delete(uid);
      if (bound === undefined) return;
      this.#bound.delete(uid);
      this.#use(bound, -1);
      this.#changedNodes.add(bound.object.spec.nodeName);
    } else if (bound === undefined) {
      const waiting = this.#waiting.get(uid);
      const pod = { object, requests: waiting?.requests ?? requestsOf(object) };
      if (!object.spec.nodeName) {
        if (waiting === undefined) this.#newPods.add(uid);
        this.#waiting.set(uid, pod);
        return;
      }
      if (this.#waiting.delete(uid)) this.#bindings++;
      this.#bound.set(uid, pod);
      this.#use(pod, 1);
    }
  }

  /** True if a waiting pod has room that it did not have at the last `dismiss`. */
  get hasCandidate(): boolean {
    const fitsOn = (names: Iterable<string>, pod: Pod | undefined) =>
      pod !== undefined && Iterator.from(names).some((name) => this.#fits(pod, name));
    const [changed, waiting] = [this.#changedNodes, this.#waiting];
    return this.#newPods.values().some((uid) => fitsOn(this.#nodes.keys(), waiting.get(uid))) ||
      (changed.size > 0 && waiting.values().some((pod) => fitsOn(changed, pod)));
  }

  /** Number of waiting pods that have room on no node. */
  get withoutRoom(): number {
    const fits = (pod: Pod) => this.#nodes.keys().some((name) => this.#fits(pod, name));
    return [...this.#waiting.values()].filter((pod) => !fits(pod)).length;
  }

  /** Accepts that the scheduler leaves the current pods waiting. */
  dismiss(): void {
    this.#newPods.clear();
    this.#changedNodes.clear();
  }

  #use({ object: { spec: { nodeName } }, requests }: Pod, sign: number): void {
    const used = this.#used.get(nodeName) ?? new Map<string, number>();
    this.#used.set(nodeName, used);
    for (const [name, milli] of requests) used.set(name, (used.get(name) ?? 0) + sign * milli);
  }

  #fits({ object: { spec }, requests }: Pod, nodeName: string): boolean {
    const node = this.#nodes.get(nodeName);
    if (node === undefined || node.spec?.unschedulable) return false;
    const used = this.#used.get(nodeName);
    const hasRoom = requests.every(([name, milli]) =>
      milli === 0 || (used?.get(name) ?? 0) + milli <= milliOf(node.status?.allocatable?.[name])
    );
    const isTolerated = (taint: Taint) =>
      taint.effect === "PreferNoSchedule" ||
      (spec.tolerations ?? []).some((one: Toleration) => tolerates(one, taint));
    return hasRoom && (node.spec?.taints ?? []).every(isTolerated) && nodeMatcher(spec)(node);
  }
}

function requestsOf({ spec }: KubeObject): Amounts {
  return Object.entries({ ...podTotalWithOverhead(spec, "requests"), pods: 1 })
    .map(([name, amount]) => [name, milliOf(amount)]);
}
