/**
 * PURE. The `Cluster` of a policy in TypeScript that runs in a process of its own: it forwards each
 * call to `ClusterCalls`. `balsa_policy.py` is the same for Python.
 */
import type {
  Amounts,
  Cluster,
  ClusterNode,
  GpuIndexes,
  Job,
  JobSettings,
  NodeNames,
  NodeScore,
  PolicyChange,
  PolicyNode,
  PolicyPod,
  Rank,
  Reservation,
} from "../../../../scheduler/mod.ts";
import type { Call } from "./messages.ts";

type JobRecord = { readonly id: number } & Readonly<Record<string, unknown>>;
type NodeRecord = Omit<ClusterNode, "jobs"> & { readonly jobs: readonly number[] };

/** A request of the scheduler, or its response to calls. */
export interface HostMessage {
  readonly request?: "load" | "schedule" | "order" | "queue" | "filter" | "score" | "close";
  readonly path?: string;
  readonly nowMillis?: number;
  readonly capacity?: Amounts;
  readonly changes?: readonly { readonly kind: string; readonly job?: number }[];
  readonly job?: number;
  readonly isKept?: boolean;
  readonly pod?: PolicyPod;
  readonly nodes?: PolicyNode[];
  readonly jobs?: readonly JobRecord[];
  readonly value?: unknown;
  readonly error?: string;
}

/** Fields of a running job that change with the clock. */
const PROGRESS = ["ranMillis", "doneMillis", "remainingMillis"];
const NOT_AN_ORACLE = "durationMillis is visible only to a policy with oracle: true";

export class RemoteCluster implements Cluster {
  nowMillis = 0;
  changes: readonly PolicyChange[] = [];
  capacity: Amounts = { cpuMilli: 0, memoryBytes: 0, gpuMilli: 0 };
  readonly #exchange: (calls: readonly Call[]) => HostMessage;
  readonly #jobs = new Map<number, Job>();
  /** The last record of each job, and its time. */
  readonly #records = new WeakMap<Job, { record: JobRecord; atMillis: number }>();
  /** Calls without a value, which are sent with the next one. */
  #deferred: Call[] = [];
  #iterations = 0;

  constructor(exchange: (calls: readonly Call[]) => HostMessage) {
    this.#exchange = exchange;
  }

  /** Applies a message of the scheduler. */
  update({ nowMillis, capacity, changes, jobs = [] }: HostMessage): void {
    this.nowMillis = nowMillis ?? this.nowMillis;
    this.capacity = capacity ?? this.capacity;
    for (const record of jobs) this.#apply(record);
    if (changes === undefined) return;
    for (const change of this.changes) if (change.kind === "end") this.#jobs.delete(change.job.id);
    this.changes = changes.map((change) =>
      (change.job === undefined
        ? change
        : { ...change, job: this.#job(change.job) }) as PolicyChange
    );
  }

  /** The job that a request is about. */
  take(id: number, isKept: boolean): Job {
    const job = this.#job(id);
    if (!isKept) this.#jobs.delete(id);
    return job;
  }

  #apply(record: JobRecord): void {
    const job = this.#jobs.get(record.id) ?? this.#newJob();
    this.#jobs.set(record.id, job);
    this.#records.set(job, { record, atMillis: this.nowMillis });
    for (const [name, value] of Object.entries(record)) {
      if (PROGRESS.includes(name)) continue;
      // The field is read-only, because the scheduler would not see an assignment.
      const own = name === "startMillis" ? value : value ?? Infinity;
      Object.defineProperty(job, name, { value: own, enumerable: true, configurable: true });
    }
  }

  #newJob(): Job {
    const job = {} as Job;
    for (const name of PROGRESS) {
      const get = () => {
        const isStale = this.#records.get(job)!.atMillis !== this.nowMillis;
        if (isStale && job.state === "running") this.running();
        return this.#records.get(job)!.record[name] ?? Infinity;
      };
      Object.defineProperty(job, name, { get, enumerable: true });
    }
    // Clusters run no oracles.
    return Object.defineProperty(job, "durationMillis", {
      get: () => {
        throw new Error(NOT_AN_ORACLE);
      },
    });
  }

  isJob(value: unknown): boolean {
    return this.#records.has(value as Job);
  }

  flush(): void {
    if (this.#deferred.length > 0) this.#call(...this.#deferred.pop()!);
  }

  #call<T>(...call: Call): T {
    const { value, error } = this.#exchange([...this.#deferred.splice(0), call]);
    if (error !== undefined) throw new Error(error);
    return value as T;
  }

  #on<T>(name: string, job: Job, ...args: unknown[]): T {
    return this.#call(name, this.#idOf(name, job), ...args);
  }

  #idOf(name: string, job: Job): number {
    if (this.isJob(job)) return job.id;
    throw new Error(`${name} needs a job, not ${JSON.stringify(job)}`);
  }

  #job(id: number): Job {
    return this.#jobs.get(id)!;
  }

  #list(...call: Call): Job[] {
    return this.#call<number[]>(...call).map((id) => this.#job(id));
  }

  *#iterate(name: string, queue?: string): Iterable<Job> {
    const number = this.#iterations++;
    this.#deferred.push(["open", number, name, queue]);
    for (let id; (id = this.#call<number | null>("next", number)) !== null;) yield this.#job(id);
  }

  #nodeOf = (node: NodeRecord) => ({ ...node, jobs: node.jobs.map((id) => this.#job(id)) });

  pending = (queue?: string) => this.#iterate("pending", queue);
  fitting = (queue?: string) => this.#iterate("fitting", queue);
  contenders = (queue?: string) => this.#iterate("contenders", queue);
  preemptors = (queue?: string) => this.#iterate("preemptors", queue);
  first = (queue?: string) => this.#jobs.get(this.#call("first", queue));
  job = (id: number) => this.#jobs.get(this.#call("job", id));
  queues = () => this.#call<string[]>("queues");
  running = () => this.#list("running");
  nodes = () => this.#call<NodeRecord[]>("nodes").map(this.#nodeOf);
  node = (name: string) => this.#nodeOf(this.#call("node", name));
  usage = (tenant?: string) => this.#call<Amounts>("usage", tenant);
  fits = (job: Job, nodes?: NodeNames, gpus?: GpuIndexes) =>
    this.#on<boolean>("fits", job, nodes, gpus);
  filter = (job: Job) => this.#on<string[]>("filter", job);
  scores = (job: Job) => this.#on<NodeScore[]>("scores", job);
  victims = (job: Job, candidates: Iterable<Job>) =>
    this.#on<number[] | null>(
      "victims",
      job,
      [...candidates].map((it) => this.#idOf("victims", it)),
    )
      ?.map((id) => this.#job(id)) ?? null;
  start = (job: Job, pods?: number) => this.#on<boolean>("start", job, pods);
  startFitting = (queue?: string) => this.#list("startFitting", queue);
  bind = (job: Job, nodes: NodeNames, gpus?: GpuIndexes) => void this.#on("bind", job, nodes, gpus);
  evict = (job: Job) => this.#on<boolean>("evict", job);
  migrate = (job: Job, nodes: NodeNames, gpus?: GpuIndexes) =>
    this.#on<boolean>("migrate", job, nodes, gpus);
  resize = (job: Job, pods: number) => this.#on<boolean>("resize", job, pods);
  reserve = (job: Job) => this.#on<Reservation | null>("reserve", job);
  unreserve = (job: Job) => void this.#deferred.push(["unreserve", this.#idOf("unreserve", job)]);
  hold = (job: Job) => void this.#on("hold", job);
  release = (job: Job) => void this.#on("release", job);
  rank = (job: Job, rank: Rank, queue?: string) =>
    void this.#deferred.push(["rank", this.#idOf("rank", job), rank, queue]);
  estimate = (job: Job, millis: number) => void this.#on("estimate", job, millis);
  wake = (atMillis: number) => void this.#call("wake", atMillis);
  configure = (job: Job, settings: JobSettings) => void this.#on("configure", job, settings);
  reject = (job: Job) => void this.#on("reject", job);
  switchOff = (node: string) => void this.#call("switchOff", node);
  switchOn = (node: string) => void this.#call("switchOn", node);
}
