/**
 * PURE. Follows the work of a run that comes to an end: that of the given Jobs and Pods. CronJobs
 * and pods that always restart would keep a run going forever, and so would a Job whose retries
 * never succeed.
 */
import type { Pod } from "../../../api/types.ts";
import type { Change } from "../../../client/informer.ts";
import { isDone, isFinished } from "../../../kube_scheduler/encode.ts";
import { annotatedRunMillis } from "../../../hollow/annotations.ts";
import type { TimedObject } from "./timeline.ts";

/**
 * A Job counts as endless after this many retries of each pod, if no work was completed meanwhile.
 * It is above the default `backoffLimit`, 6.
 */
const MAX_RETRIES = 10;

export class FiniteWork {
  /** The parallelism of the given Jobs, by "namespace/name". */
  readonly #jobs = new Map<string, number>();
  /** The number of pods that each of them has created since any finite work was completed. */
  readonly #attempts = new Map<string, number>();
  /** Uids of the pods that run, and will end. */
  readonly #running = new Set<string>();
  #changedMillis: number;

  constructor(objects: readonly TimedObject[], startMillis: number) {
    this.#changedMillis = startMillis + (objects.at(-1)?.atMillis ?? 0);
    for (const { object: { kind, metadata, spec } } of objects) {
      if (kind !== "Job") continue;
      this.#jobs.set(`${metadata.namespace}/${metadata.name}`, spec?.parallelism || 1);
    }
  }

  /** The time of its last change; Infinity = some of it is running. */
  get lastMillis(): number {
    return this.#running.size > 0 ? Infinity : this.#changedMillis;
  }

  observe(pod: Pod, type: Change["type"], nowMillis: number): void {
    const uid = pod.metadata.uid!;
    const job = jobOf(pod);
    if (type === "add" && this.#jobs.has(job)) {
      this.#attempts.set(job, (this.#attempts.get(job) ?? 0) + 1);
    }
    const isFinite = this.#isFinite(pod);
    if (isFinite) this.#changedMillis = Math.max(this.#changedMillis, nowMillis);
    if (isFinite && isDone(pod)) this.#attempts.clear();
    // A deleted pod can stay forever on a node that has failed.
    const isDeleted = type === "delete" || pod.metadata.deletionTimestamp !== undefined;
    if (isFinite && pod.spec.nodeName && !isDeleted && !isFinished(pod)) this.#running.add(uid);
    else this.#running.delete(uid);
  }

  #isFinite(pod: Pod): boolean {
    const { metadata: { ownerReferences = [] }, spec, status } = pod;
    const hasDeadline = spec.activeDeadlineSeconds !== undefined;
    if (!hasDeadline && !(annotatedRunMillis(pod)! >= 0)) return false;
    const restarts = Math.max(0, ...(status?.containerStatuses ?? []).map((it) => it.restartCount));
    // Only the backoffLimit of a Job ends the restarts of a failing pod.
    if (!ownerReferences.some(({ controller }) => controller)) return hasDeadline || restarts === 0;
    const job = jobOf(pod);
    const parallelism = this.#jobs.get(job);
    if (parallelism === undefined) return false;
    const attempts = Math.ceil((this.#attempts.get(job) ?? 0) / parallelism);
    return attempts - 1 <= MAX_RETRIES && restarts <= MAX_RETRIES;
  }
}

/** @returns "namespace/name" of the pod's Job; "" = it has none */
function jobOf({ metadata: { namespace, ownerReferences } }: Pod): string {
  const owner = ownerReferences?.find(({ controller }) => controller);
  return owner?.kind === "Job" ? `${namespace}/${owner.name}` : "";
}
