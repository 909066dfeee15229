/** The `Cluster` that a policy gets. It validates each call, and forwards it. */
import { policyNode } from "../plugins/custom_policy.ts";
import { addTo, capacityOf, emptySum, requestsOf } from "./amounts.ts";
import {
  fail,
  isNumber,
  toPodCount,
  toRank,
  toRow,
  toSettings,
  toTargets,
  toText,
} from "./arguments.ts";
import type { SimulationHost } from "./host.ts";
import { type JobRecord, recordOf } from "./jobs/job.ts";
import { type Jobs, UNKNOWN_MILLIS } from "./jobs/jobs.ts";
import type { NodePower } from "./node_power.ts";
import { show } from "./policy_error.ts";
import type { Amounts, Change, Cluster, GpuIndexes, Job, Node } from "./queue_policy.ts";
import type { JobSettings, NodeNames, NodeScore, Rank, Reservation } from "./queue_policy.ts";
import { findVictims, mightFitWithout } from "./victims.ts";

/** The state of the driver that calls read and change. */
export interface Session {
  changes: readonly Change[];
  wakeMillis: number;
  /** True while `schedule` runs, but not one of the policy's other functions. */
  isOpen: boolean;
  readonly jobOf: (uid: string) => Job | undefined;
  /** Calls the policy's `order` for a job that has become pending. */
  readonly reorder: (job: JobRecord) => void;
  /** null = the host is not a simulation. */
  readonly simulation: {
    readonly power: NodePower;
    readonly host: SimulationHost;
    reject(job: JobRecord): void;
  } | null;
}

type States = readonly Job["state"][];

const PENDING: States = ["pending"];
const WAITING: States = ["pending", "held"];
const RUNNING: States = ["running"];
const ALIVE: States = ["pending", "held", "running"];

export class PolicyCluster implements Cluster {
  readonly #jobs: Jobs;
  readonly #session: Session;
  #capacity: Amounts = emptySum();
  #structure = -1;
  /** The last call of `victims` without a result, since the last job of `preemptors`. */
  #failed: { readonly job: JobRecord; readonly candidates: readonly JobRecord[] } | null = null;

  constructor(jobs: Jobs, session: Session) {
    this.#jobs = jobs;
    this.#session = session;
  }

  get nowMillis(): number {
    return this.#jobs.context.nowMillis;
  }

  get changes(): readonly Change[] {
    return this.#session.changes;
  }

  get capacity(): Amounts {
    const { nodes, structureGeneration } = this.#jobs.allocator.table;
    if (this.#structure === structureGeneration) return this.#capacity;
    this.#structure = structureGeneration;
    const sum = emptySum();
    for (const node of nodes) if (node !== undefined) addTo(sum, capacityOf(node), 1);
    return this.#capacity = Object.freeze(sum);
  }

  pending(queue?: string): Iterable<Job> {
    return viewsOf(this.#jobs.queues.inOrder(this.#queue("pending", queue), false));
  }

  first(queue?: string): Job | undefined {
    return this.#jobs.queues.first(this.#queue("first", queue))?.view;
  }

  fitting(queue?: string): Iterable<Job> {
    const { queues, allocator } = this.#jobs;
    const fits = (job: JobRecord) =>
      allocator.fits(job, job.whole, this.nowMillis + job.lengthMillis);
    return viewsOf(queues.fitting(this.#queue("fitting", queue), this.nowMillis, fits));
  }

  contenders(queue?: string): Iterable<Job> {
    return viewsOf(this.#jobs.queues.inOrder(this.#queue("contenders", queue), true));
  }

  *preemptors(queue?: string): Iterable<Job> {
    const { queues, allocator } = this.#jobs;
    const hiddenBytes = (job: JobRecord, smallest: JobRecord) => {
      if (this.#failed?.job !== job) return Infinity;
      const { candidates } = this.#failed;
      const tooLarge = [smallest, job].find((it) => !mightFitWithout(allocator, it, candidates));
      return tooLarge?.whole[0].template.spec.requests.memoryBytes ?? Infinity;
    };
    for (const { view } of queues.inOrder(this.#queue("preemptors", queue), true, hiddenBytes)) {
      this.#failed = null;
      yield view;
    }
  }

  queues(): string[] {
    return this.#jobs.queues.names();
  }

  running(): Job[] {
    const running: Job[] = [];
    for (const { view } of this.#jobs.running) running.push(view);
    return running;
  }

  job(id: number): Job | undefined {
    return this.#jobs.byId.get(id)?.view;
  }

  nodes(): Node[] {
    return this.#jobs.allocator.order.refresh().rows.map((row) => this.#nodeAt(row));
  }

  node(name: string): Node {
    return this.#nodeAt(toRow("node", null, this.#jobs.allocator.table, name));
  }

  usage(tenant?: string): Amounts {
    const { usage } = this.#jobs;
    if (tenant === undefined) return usage.values().reduce((a, b) => addTo(a, b, 1), emptySum());
    return { ...usage.get(toText("usage", null, "a tenant", tenant)) ?? emptySum() };
  }

  fits(given: Job, nodes?: NodeNames, gpus?: GpuIndexes): boolean {
    const job = this.#job("fits", given, ALIVE);
    const jobs = this.#jobs;
    if (nodes !== undefined) {
      return jobs.conflict(job, toTargets("fits", job, jobs.allocator.table, { nodes, gpus })) ===
        "";
    }
    if (job.isAbsent && job.state !== "running") return false;
    const pods = job.state === "running" ? job.pods.slice(0, job.allocations.length) : job.whole;
    return jobs.whileWithdrawn(job, () => jobs.allocator.fits(job, pods, jobs.untilOf(job)));
  }

  filter(job: Job): string[] {
    return this.#evaluate(this.#job("filter", job, ALIVE)).map(({ node }) => node);
  }

  scores(job: Job): NodeScore[] {
    return this.#evaluate(this.#job("scores", job, ALIVE)).sort((a, b) => b.score - a.score);
  }

  victims(given: Job, candidates: Iterable<Job>): Job[] | null {
    const job = this.#job("victims", given, WAITING);
    if (typeof candidates?.[Symbol.iterator] !== "function") {
      fail("victims", job, `expected a list of running jobs, not ${show(candidates)}`);
    }
    const running = new Set<JobRecord>();
    for (const candidate of candidates) running.add(this.#job("victims", candidate, RUNNING));
    const { allocator, budgets } = this.#jobs;
    const movable = [...running].filter(({ view }) => view.isEvictable);
    let allowed = movable;
    while (!job.isAbsent) {
      const victims = findVictims(allocator, job, allowed, this.#jobs.untilOf(job));
      if (victims === null || allocator.lacksTime(job.whole)) break;
      const excess = budgets.firstExcess(victims.flatMap(({ allocations }) => allocations));
      if (excess === undefined) return victims.map(({ view }) => view);
      allowed = allowed.filter(({ allocations }) =>
        !allocations.some((allocation) => allocation === excess)
      );
    }
    this.#failed = { job, candidates: movable };
    return null;
  }

  start(given: Job, pods?: number): boolean {
    const job = this.#job("start", given, WAITING);
    return this.#jobs.start(job, pods === undefined ? pods : toPodCount("start", job, pods));
  }

  startFitting(queue?: string): Job[] {
    const name = this.#queue("startFitting", queue);
    const started: Job[] = [];
    let startedAtRejection = Infinity;
    const start = (job: JobRecord) => {
      if (this.#jobs.start(job)) return true;
      startedAtRejection = Math.min(startedAtRejection, started.length);
      return false;
    };
    // A start can make a rejected job fit, for example by pod affinity.
    do {
      startedAtRejection = Infinity;
      for (const job of this.#jobs.queues.fitting(name, this.nowMillis, start)) {
        started.push(job.view);
      }
    } while (startedAtRejection < started.length);
    return started;
  }

  bind(given: Job, nodes: NodeNames, gpus?: GpuIndexes): void {
    const job = this.#job("bind", given, WAITING);
    const targets = toTargets("bind", job, this.#jobs.allocator.table, { nodes, gpus });
    const reason = this.#jobs.bind(job, targets);
    if (reason !== "") fail("bind", job, reason);
  }

  evict(given: Job): boolean {
    const job = evictable("evict", this.#job("evict", given, RUNNING));
    if (this.#jobs.budgets.firstExcess(job.allocations) !== undefined) return false;
    this.#jobs.evict(job);
    this.#session.reorder(job);
    return true;
  }

  migrate(given: Job, nodes: NodeNames, gpus?: GpuIndexes): boolean {
    const job = evictable("migrate", this.#job("migrate", given, RUNNING));
    const targets = toTargets("migrate", job, this.#jobs.allocator.table, { nodes, gpus });
    if (this.#jobs.budgets.firstExcess(job.allocations) !== undefined) return false;
    const reason = this.#jobs.migrate(job, targets);
    if (reason !== "") fail("migrate", job, reason);
    return true;
  }

  resize(given: Job, pods: number): boolean {
    const job = this.#job("resize", given, RUNNING);
    const count = toPodCount("resize", job, pods);
    if (count < job.allocations.length) evictable("resize", job);
    return this.#jobs.budgets.firstExcess(job.allocations.slice(count)) === undefined &&
      this.#jobs.resize(job, count);
  }

  reserve(given: Job): Reservation | null {
    const job = this.#job("reserve", given, WAITING);
    const { allocator } = this.#jobs;
    const found = allocator.reservations.reserve(job, allocator.partsOf(job), this.nowMillis);
    const isKnown = found === null || found.startMillis < UNKNOWN_MILLIS / 2;
    return isKnown ? found : { ...found, startMillis: Infinity };
  }

  unreserve(job: Job): void {
    this.#jobs.allocator.reservations.cancel(this.#job("unreserve", job));
    this.#jobs.queues.actions++;
  }

  hold(given: Job): void {
    const job = this.#job("hold", given, PENDING);
    this.#jobs.queues.remove(job);
    job.state = "held";
  }

  release(job: Job): void {
    this.#jobs.enqueue(this.#job("release", job, ["held"]));
  }

  rank(given: Job, rank: Rank, queue?: string): void {
    const job = this.#job("rank", given);
    const position = toRank("rank", job, rank);
    const name = this.#queue("rank", queue) ?? job.queue;
    this.#jobs.queues.move(job, position, name);
  }

  estimate(given: Job, millis: number): void {
    const job = this.#job("estimate", given, ALIVE);
    if (!isNumber(millis) || millis < 0) {
      fail("estimate", job, `expected milliseconds from 0 up, not ${show(millis)}`);
    }
    this.#jobs.setEstimate(job, millis);
  }

  wake(atMillis: number): void {
    this.#checkOpen("wake");
    if (!isNumber(atMillis) || atMillis <= this.nowMillis) {
      fail(
        "wake",
        null,
        `expected a time after nowMillis, ${this.nowMillis}, not ${show(atMillis)}`,
      );
    }
    this.#session.wakeMillis = atMillis;
  }

  configure(given: Job, settings: JobSettings): void {
    const { host } = this.#simulation("configure");
    const job = this.#job("configure", given, ALIVE);
    if (host.onConfigure === undefined) fail("configure", job, "this simulation has no settings");
    host.onConfigure(job.pods, toSettings("configure", job, settings));
  }

  reject(job: Job): void {
    this.#simulation("reject").reject(this.#job("reject", job, WAITING));
  }

  switchOff(node: string): void {
    const { power } = this.#simulation("switchOff");
    const { table } = this.#jobs.allocator;
    if (table.podCount[toRow("switchOff", null, table, node)] > 0) {
      fail("switchOff", null, `node ${node} has pods; evict or migrate their jobs first`);
    }
    power.switchOff(node);
  }

  switchOn(node: string): void {
    const { power } = this.#simulation("switchOn");
    toRow("switchOn", null, this.#jobs.allocator.table, node);
    power.switchOn(node, this.nowMillis);
    this.#jobs.queues.actions++;
  }

  #simulation(call: string): NonNullable<Session["simulation"]> {
    this.#checkOpen(call);
    return this.#session.simulation ??
      fail(call, null, "it is available only in a simulation without controllers");
  }

  #checkOpen(call: string): void {
    if (!this.#session.isOpen) fail(call, null, "it can be called only from `schedule`");
  }

  #queue(call: string, queue: unknown): string | undefined {
    this.#checkOpen(call);
    return queue === undefined ? queue : toText(call, null, "the name of a queue", queue);
  }

  /** @param states default: any */
  #job(call: string, value: unknown, states?: States): JobRecord {
    this.#checkOpen(call);
    const job = recordOf(value);
    if (job === undefined || job.context !== this.#jobs.context) {
      fail(call, null, `expected a job of this cluster, not ${show(value)}`);
    }
    if (states?.includes(job.state) === false) {
      fail(call, job, `it is ${job.state}, not ${states.join(" or ")}`);
    }
    return job;
  }

  /** @returns the feasible nodes by name */
  #evaluate(job: JobRecord): NodeScore[] {
    const jobs = this.#jobs;
    const { allocator } = jobs;
    const { rows, totals } = jobs.whileWithdrawn(
      job,
      () => allocator.evaluate(job, jobs.untilOf(job)),
    );
    const { ranks } = allocator.order.refresh();
    return rows.toSorted((a, b) => ranks[a] - ranks[b])
      .map((row) => ({ node: allocator.table.nodeName(row), score: totals[row] }));
  }

  #nodeAt(row: number): Node {
    const { table } = this.#jobs.allocator;
    const { name, labels, freeGpuMilli, gpuModel } = policyNode(table, row);
    const capacity = capacityOf(table.nodes[row]!);
    const free = { ...capacity };
    const jobs = new Set<Job>();
    for (const { uid, template } of table.podsAt(row)) {
      addTo(free, requestsOf(template.spec), -1);
      const job = this.#session.jobOf(uid);
      if (job !== undefined) jobs.add(job);
    }
    const sorted = [...jobs].sort((a, b) => a.id - b.id);
    const power = this.#session.simulation?.power.of(name) ?? "on";
    return { name, labels, capacity, free, freeGpuMilli, gpuModel, power, jobs: sorted };
  }
}

function evictable(call: string, job: JobRecord): JobRecord {
  return job.view.isEvictable ? job : fail(call, job, "no controller would replace its pods");
}

function* viewsOf(jobs: Iterable<JobRecord>): Generator<Job> {
  for (const { view } of jobs) yield view;
}
