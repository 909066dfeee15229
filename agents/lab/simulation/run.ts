/**
 * Runs a workload through the scheduler in virtual time: pods arrive, wait, are placed, and leave.
 * The result depends only on the workload, the policy and the seed.
 */
import {
  type Account,
  account,
  type Action,
  EMPTY_POD,
  type PodRow,
  type PodSpecRow,
  type PodTemplate,
  Scheduler,
  type TypicalPod,
  typicalPodsOf,
} from "../../../scheduler/mod.ts";
import { Admission } from "./admission.ts";
import { boundsOf } from "./bounds.ts";
import { type ClusterMeans, ClusterMeter } from "./cluster_meter.ts";
import { Departures } from "./departures.ts";
import { type GpuSample, GpuSampler } from "./gpu_samples.ts";
import { PodTimes, type SpotResult } from "./pod_times.ts";
import type { Policy } from "./policies/policies.ts";
import { gpuMilliOf } from "./resample.ts";
import { type Spread, spreadOf } from "./statistics.ts";
import type { NodeChange, SimulatedPod, Workload } from "./workload.ts";

export interface RunInput {
  readonly workload: Workload;
  readonly policy: Policy;
  readonly seed: number;
  readonly typicalPods: readonly TypicalPod[];
  readonly watch?: DecisionWatch;
  /** Calls `step` until it returns false. @returns why it stopped earlier, "" = it did not */
  readonly drive?: (step: () => boolean) => string;
}

/** Receives the details of decisions about some pods. */
export interface DecisionWatch {
  /** Their indexes in the workload. */
  readonly watched: ReadonlySet<number>;
  /** Called with the results of every node when such a pod arrives. */
  readonly onAccount: (at: number, account: Account) => void;
}

export interface RunResult {
  readonly policy: string;
  readonly seed: number;
  readonly pods: number;
  readonly unschedulable: number;
  /** Pods evicted for ones with a higher priority; each arrives again. */
  readonly preemptions: number;
  /** The time that each pod was pending, for those that started. */
  readonly waitingSeconds: Spread;
  /** From the arrival of a pod to its end, for those that ended. */
  readonly completionSeconds: Spread;
  readonly means: ClusterMeans;
  readonly mostNodesUsed: number;
  readonly energyKwh: number;
  /** Error in the policy itself, "" = none. */
  readonly problem: string;
  /** Problems of controllers, and clamped scores; absent = none. */
  readonly warnings?: readonly string[];
  /** The last node of each pod, by its index in the workload; "" = none. */
  readonly placements: readonly string[];
  /** Empty if no node has GPUs. */
  readonly samples: readonly GpuSample[];
  /** See `Workload`; absent = false. */
  readonly isSampled?: boolean;
  readonly isUntimed?: boolean;
  /** Absent without spot pods. */
  readonly spot?: SpotResult;
  /** See `boundsOf`. */
  readonly bounds?: Readonly<Record<string, number>>;
}

const PROFILE = "default-scheduler";

const typicalByPods = new WeakMap<Workload["pods"], readonly TypicalPod[]>();

/** The most frequent pods of a trace. */
export function typicalPodsIn({ pods }: Workload): readonly TypicalPod[] {
  const typical = typicalByPods.get(pods) ?? typicalPodsOf(pods.map(({ spec }) => ({
    cpuMilli: spec.nonzeroCpuMilli,
    gpu: spec.gpu ?? null,
  })));
  typicalByPods.set(pods, typical);
  return typical;
}

export function run(input: RunInput): RunResult {
  return new Run(input).toEnd();
}

class Run {
  readonly #input: RunInput;
  readonly #scheduler: Scheduler;
  readonly #meter: ClusterMeter;
  readonly #sampler: GpuSampler | null;
  readonly #departures: Departures;
  /** Cached per spec: comparing specs costs more than a decision. */
  readonly #templates = new Map<PodSpecRow, PodTemplate>();
  readonly #admission: Admission;
  readonly #times: PodTimes;
  readonly #completed: number[] = [];
  readonly #unplaced = new Set<string>();
  readonly #placements: string[];
  /** Pods that arrive after the end of another one, by the name of that one. */
  readonly #waiting = new Set<number>();
  readonly #followers = new Map<string, number[]>();
  /** Arrival times of pods that waited for another pod's end. */
  readonly #arrivals = new Map<number, number>();
  /** Pods that lost their node, and are not in the queue again yet. */
  readonly #stopped: number[] = [];
  /** Indexes of the next pod and of the next change of a node. */
  #next = 0;
  #change = 0;
  #preemptions = 0;
  #problem = "";

  constructor(input: RunInput) {
    const { workload, policy, seed, typicalPods } = input;
    this.#input = input;
    this.#placements = new Array(workload.pods.length).fill("");
    this.#departures = new Departures(workload.pods.length);
    this.#admission = new Admission(workload);
    this.#times = new PodTimes(workload.pods);
    // Without changes, a retry has the same result.
    const queue = { patienceMs: Infinity };
    const onProblem = (message: string) => void (this.#problem ||= message);
    const profile = policy.profile({ typicalPods, onProblem, isPreemptive: workload.isPreemptive });
    this.#scheduler = new Scheduler({ profiles: [profile], seed, queue });
    for (const node of workload.nodes) this.#scheduler.setNode(node, 0);
    const everyNode = [...workload.nodes, ...workload.nodeChanges?.map(({ node }) => node) ?? []];
    const hasGpus = everyNode.some((node) => (node?.gpus?.count ?? 0) > 0);
    if (workload.pods.some(({ after }) => after !== undefined)) this.#findFollowers(workload.pods);
    this.#sampler = hasGpus ? new GpuSampler(this.#scheduler, typicalPods) : null;
    const start = workload.pods[0]?.arrivalMillis ?? 0;
    this.#meter = new ClusterMeter(this.#scheduler, start, this.#sampler);
  }

  #findFollowers(pods: readonly SimulatedPod[]): void {
    const names = new Set(pods.map(({ name }) => name));
    for (const [at, { after }] of pods.entries()) {
      // If the other pod was skipped, there is nothing to wait for.
      if (after === undefined || !names.has(after)) continue;
      this.#waiting.add(at);
      const known = this.#followers.get(after);
      if (known === undefined) this.#followers.set(after, [at]);
      else known.push(at);
    }
  }

  toEnd(): RunResult {
    const { drive } = this.#input;
    if (drive === undefined) { while (this.#step()); }
    else this.#problem = drive(() => this.#step()) || this.#problem;
    return this.#result();
  }

  /** Processes the next arrival, and all else that is due. @returns false if nothing is left */
  #step(): boolean {
    const { pods, nodeChanges = [] } = this.#input.workload;
    while (this.#waiting.has(this.#next)) this.#next++;
    const arrival = pods[this.#next]?.arrivalMillis ?? Infinity;
    const changed = nodeChanges[this.#change]?.atMillis ?? Infinity;
    const now = Math.min(arrival, changed, this.#departures.nextMillis, this.#retryMillis());
    if (now === Infinity) return false;
    this.#meter.advance(now);
    if (changed === now) this.#changeNode(nodeChanges[this.#change++], now);
    const arrived: number[] = [];
    for (const at of this.#departures.takeUntil(now)) {
      this.#depart(at, now);
      if (this.#followers.size > 0) arrived.push(...this.#followers.get(pods[at].name) ?? []);
    }
    for (const at of arrived) this.#arrivals.set(at, now);
    if (arrival === now) arrived.push(this.#next++);
    for (const at of arrived) this.#arrive(at, now);
    this.#schedule(now);
    this.#meter.refresh();
    for (const at of arrived) this.#sampler?.arrived(gpuMilliOf(pods[at]));
    return true;
  }

  /** Time of the next retry for pending pods. */
  #retryMillis(): number {
    return this.#unplaced.size === 0 ? Infinity : this.#scheduler.queue.nextTickMs();
  }

  /**
   * Evictions free resources immediately, so the pod that caused them is retried. Its victims
   * return only after that: otherwise they could take the room again, without end.
   */
  #schedule(now: number): void {
    for (;;) {
      const actions = this.#scheduler.plan(now, Infinity);
      for (const action of actions) this.#perform(action, now);
      if (actions.some((it) => it.kind === "reject" && it.victims.length > 0)) continue;
      if (this.#stopped.length === 0) return;
      this.#submit(this.#stopped.splice(0), now);
    }
  }

  /** Pods of a removed node are scheduled again. */
  #changeNode({ name, node }: NodeChange, now: number): void {
    const { table } = this.#scheduler;
    if (node !== null) this.#scheduler.setNode(node, now);
    else if (table.rowOf(name) >= 0) {
      const pods = [...table.podsAt(table.rowOf(name))];
      this.#scheduler.removeNode(name, now);
      for (const pod of pods) this.#startOver(this.#runningWith(pod), now);
    }
    this.#meter.checkAgain();
  }

  #arrive(at: number, now: number): void {
    const uid = String(at);
    const { watch, seed } = this.#input;
    if (watch?.watched.has(at)) {
      const { table, nominations, profiles } = this.#scheduler;
      const profile = profiles.get(PROFILE)!;
      watch.onAccount(at, account({ table, profile, pod: this.#rowOf(at), nominations, seed }));
    }
    this.#unplaced.add(uid);
    this.#times.pend(at, now);
    this.#submit(this.#admission.arrive(at), now);
  }

  /** @param pods whole jobs */
  #submit(pods: readonly number[], now: number): void {
    let last: string | undefined;
    for (const at of pods) {
      const { gang } = this.#podAt(at);
      if (gang !== undefined && gang !== last) {
        this.#scheduler.setGroup(gang, { minCount: this.#admission.jobOf(at).length }, now);
      }
      last = gang;
      this.#scheduler.setPending(this.#rowOf(at), PROFILE, now);
    }
  }

  #depart(at: number, now: number): void {
    this.#completed.push(now - this.#arrivalOf(at));
    this.#scheduler.removePod(String(at), now);
    this.#submit(this.#admission.end(at), now);
  }

  #perform(action: Action, now: number): void {
    if (action.kind === "reject") {
      for (const victim of action.victims) this.#evict(victim, now);
      return;
    }
    const { pod } = action.entry;
    const at = Number(pod.uid);
    const { durationMillis } = this.#podAt(at);
    this.#scheduler.setAssigned(pod, action.nodeName, now);
    this.#unplaced.delete(pod.uid);
    this.#placements[at] = action.nodeName;
    this.#times.start(at, now);
    if (durationMillis !== null) this.#departures.add(at, now + durationMillis);
  }

  #evict(pod: PodRow, now: number): void {
    const pods = this.#runningWith(pod);
    this.#preemptions += pods.length;
    for (const at of pods) this.#times.evict(at, now);
    this.#startOver(pods, now);
  }

  /** @returns the pods of a pod's job; none if they have been restarted already */
  #runningWith({ uid }: PodRow): readonly number[] {
    return this.#unplaced.has(uid) ? [] : this.#admission.jobOf(Number(uid));
  }

  /** Replaces the pods of a job, like its controller would. */
  #startOver(pods: readonly number[], now: number): void {
    for (const at of pods) {
      this.#departures.remove(at);
      this.#scheduler.removePod(String(at), now);
      this.#unplaced.add(String(at));
      this.#times.pend(at, now);
      this.#stopped.push(at);
    }
  }

  #arrivalOf(at: number): number {
    return this.#arrivals.get(at) ?? this.#podAt(at).arrivalMillis;
  }

  #podAt(at: number): SimulatedPod {
    return this.#input.workload.pods[at];
  }

  #rowOf(at: number): PodRow {
    const { name, spec, gang = "" } = this.#podAt(at);
    let template = this.#templates.get(spec);
    if (template === undefined) {
      template = this.#scheduler.templates.intern(spec);
      this.#templates.set(spec, template);
    }
    return { ...EMPTY_POD, uid: String(at), name, template, group: gang };
  }

  #result(): RunResult {
    const { policy, seed, workload } = this.#input;
    const spot = this.#times.spot();
    const result = {
      policy: policy.name,
      seed,
      pods: workload.pods.length,
      unschedulable: this.#unplaced.size,
      preemptions: this.#preemptions,
      waitingSeconds: spreadOf(this.#times.waitingSeconds()),
      completionSeconds: spreadOf(this.#completed.map((millis) => millis / 1000)),
      means: workload.isUntimed ? this.#meter.current() : this.#meter.means(),
      mostNodesUsed: this.#meter.mostNodesUsed,
      energyKwh: this.#meter.energyKwh,
      problem: this.#problem,
      placements: this.#placements,
      samples: this.#sampler?.samples() ?? [],
      isSampled: workload.isSampled ?? false,
      isUntimed: workload.isUntimed ?? false,
      ...(spot && { spot }),
    };
    return { ...result, bounds: boundsOf(workload, result) };
  }
}
