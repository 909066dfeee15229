/**
 * PURE. The history of pods that controllers created: creation, binding and end. As in a run without
 * controllers, a preempted pod and its replacement count as one pod that starts over.
 */
import type { Pod } from "../../../api/types.ts";
import { encodeSpec, isEvicted, isFinished } from "../../../kube_scheduler/encode.ts";
import { gpuDemandIn } from "../../../../scheduler/mod.ts";
import { type JobResult, jobResultOf } from "../analysis/job_results.ts";
import { runMillisOf } from "../../workloads/traces/need_of_controllers.ts";

/** The part of a history that a replacement continues. NaN = it has not happened. */
interface Times {
  readonly gang?: string;
  readonly tenant?: string;
  readonly arrivalMillis: number;
  /** The arrival, or the last preemption. */
  pendingMillis: number;
  /** Of the first binding. */
  startMillis: number;
  endMillis: number;
  /** From the arrival to the binding, and from each preemption to the next binding. */
  waitedMillis: number;
  /** Of the run that completed; before that, the expected one. null = it never ends, or was deleted. */
  durationMillis: number | null;
}

interface Past {
  readonly times: Times;
  /** null = it is pending. */
  boundMillis: number | null;
  isOver: boolean;
  isEvicted: boolean;
}

/** Thousandths times milliseconds. */
const PER_HOUR = 1000 * 3_600_000;

export class PodHistory {
  /** Pods evicted for ones with a higher priority. */
  preemptions = 0;
  /** Number of pending pods. */
  unplaced = 0;
  readonly #times: Times[] = [];
  readonly #pods = new Map<string, Past>();
  /** Preempted pods without a replacement, by the uid of their controller. */
  readonly #preempted = new Map<string, Times[]>();
  /** By PodGroup. Pods that are created after a member has finished form the next job. */
  readonly #waves: Map<string, number>;
  readonly #lost = { lostGpuHours: 0, lostCpuHours: 0 };

  /** @param gangs "namespace/name" of the PodGroups whose pods start together */
  constructor(gangs: readonly string[]) {
    this.#waves = new Map(gangs.map((name) => [name, 0]));
  }

  /** Number of pods so far. */
  get count(): number {
    return this.#times.length;
  }

  /** Of the pods that started. */
  get waitedMillis(): number[] {
    return this.#times.map((it) => it.waitedMillis).filter(Number.isFinite);
  }

  /** From the arrival of a pod to its end, for those that completed. */
  get completedMillis(): number[] {
    return this.#times.map((it) => it.endMillis - it.arrivalMillis).filter(Number.isFinite);
  }

  get jobs(): JobResult {
    const column = (of: (times: Times) => number) => Float64Array.from(this.#times, of);
    const { pods: _, ...jobs } = jobResultOf(this.#times, {
      arrivalMillis: column((it) => it.arrivalMillis),
      startMillis: column((it) => it.startMillis),
      endMillis: column((it) => it.endMillis),
      waitedMillis: column((it) => it.waitedMillis),
      stops: new Uint32Array(this.count),
    }, this.#lost);
    return jobs;
  }

  /** @returns whether anything changed */
  observe(pod: Pod, nowMillis: number): boolean {
    const uid = pod.metadata.uid!;
    const owner = pod.metadata.ownerReferences?.find(({ controller }) => controller)?.uid ?? "";
    let past = this.#pods.get(uid);
    const isNew = past === undefined;
    if (past === undefined) {
      const times = this.#preempted.get(owner)?.shift() ?? this.#arrive(pod, nowMillis);
      past = { times, boundMillis: null, isOver: false, isEvicted: false };
      this.#pods.set(uid, past);
      this.unplaced++;
    }
    const { times, ...before } = past;
    if (past.boundMillis === null && pod.spec.nodeName) {
      past.boundMillis = nowMillis;
      this.unplaced--;
      if (Number.isNaN(times.startMillis)) times.startMillis = nowMillis;
      times.waitedMillis = (times.waitedMillis || 0) + nowMillis - times.pendingMillis;
    }
    const ranMillis = nowMillis - (past.boundMillis ?? nowMillis);
    if (!past.isEvicted && isEvicted(pod)) {
      past.isEvicted = true;
      times.pendingMillis = nowMillis;
      this.#countPreemption(pod, ranMillis);
      if (owner !== "" && !this.#preempted.has(owner)) this.#preempted.set(owner, []);
      this.#preempted.get(owner)?.push(times);
    }
    // On a node that has failed, it is never removed.
    if (pod.metadata.deletionTimestamp !== undefined) noteDeletion(past);
    if (!past.isOver && isFinished(pod)) {
      past.isOver = true;
      // A deleted pod did not complete.
      if (pod.metadata.deletionTimestamp === undefined) {
        [times.endMillis, times.durationMillis] = [nowMillis, ranMillis];
        if (times.gang !== undefined && times.gang === this.#gangOf(pod)) {
          this.#waves.set(groupOf(pod), this.#waves.get(groupOf(pod))! + 1);
        }
      }
    }
    return isNew || past.boundMillis !== before.boundMillis || past.isOver !== before.isOver;
  }

  /**
   * A pod was deleted.
   * @returns whether it had not ended before
   */
  forget(uid: string): boolean {
    const past = this.#pods.get(uid);
    if (past?.boundMillis === null) this.unplaced--;
    if (past) noteDeletion(past);
    this.#pods.delete(uid);
    return past?.isOver === false;
  }

  #arrive(pod: Pod, nowMillis: number): Times {
    const restarts = (pod.spec.restartPolicy ?? "Always") === "Always";
    this.#times.push({
      ...{ gang: this.#gangOf(pod), tenant: pod.metadata.namespace },
      ...{ arrivalMillis: nowMillis, pendingMillis: nowMillis },
      ...{
        startMillis: NaN,
        endMillis: NaN,
        waitedMillis: NaN,
        durationMillis: restarts ? null : runMillisOf(pod),
      },
    });
    return this.#times.at(-1)!;
  }

  #gangOf(pod: Pod): string | undefined {
    const wave = this.#waves.get(groupOf(pod));
    return wave === undefined ? undefined : `${groupOf(pod)}#${wave}`;
  }

  #countPreemption(pod: Pod, ranMillis: number): void {
    const spec = encodeSpec(pod);
    const { count = 0, milli = 0 } = gpuDemandIn(spec) ?? {};
    this.preemptions++;
    this.#lost.lostGpuHours += count * milli * ranMillis / PER_HOUR;
    this.#lost.lostCpuHours += spec.requests.cpuMilli * ranMillis / PER_HOUR;
  }
}

/** A deleted pod is no unfinished job, unless it was preempted. */
function noteDeletion({ isEvicted, times }: Past): void {
  if (!isEvicted && Number.isNaN(times.endMillis)) times.durationMillis = null;
}

function groupOf({ metadata, spec }: Pod): string {
  return `${metadata.namespace}/${spec.schedulingGroup?.podGroupName ?? ""}`;
}
