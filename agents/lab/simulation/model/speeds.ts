/** Applies the `speed` of a model to the jobs whose nodes or neighbours have changed. */
import { type Dispatcher, indexOf, type RunState, uidOf } from "../engine/dispatcher.ts";
import type { LoadedModel } from "./loaded_model.ts";
import { checkedNumber, modelJobOf, modelNodeOf } from "./views.ts";
import type { RunningJob, UsedNode } from "./workload_model.ts";

/** A gang's name, or the index of a pod that is in none. */
type JobKey = string | number;

export class Speeds {
  readonly #run: RunState;
  readonly #model: LoadedModel;
  readonly #nodes = new Set<string>();
  /** One pod of each job. */
  readonly #jobs = new Map<JobKey, number>();

  constructor(run: RunState, model: LoadedModel) {
    this.#run = run;
    this.#model = model;
  }

  /** A pod has started on a node, or has left it. */
  podChanged(at: number, nodeName: string): void {
    this.#jobs.set(this.#keyOf(at), at);
    this.#nodes.add(nodeName);
  }

  nodeChanged(name: string): void {
    this.#nodes.add(name);
  }

  /** Call it after the decisions of a moment. Errors: throws the problem of the model. */
  apply(dispatcher: Dispatcher, nowMillis: number): void {
    const { table } = this.#run.scheduler;
    for (const name of this.#nodes) {
      for (const at of this.#podsOn(name)) this.#jobs.set(this.#keyOf(at), at);
    }
    const running = [...this.#jobs.values()]
      .map((at) => this.#run.jobOf(at).filter((pod) => table.pod(uidOf(pod)) !== undefined))
      .filter((pods) => pods.length > 0);
    this.#jobs.clear();
    this.#nodes.clear();
    if (running.length === 0) return;
    const { jobOf, nodeOf } = this.#views();
    const placements = running.map((pods) => ({
      job: jobOf(pods[0]),
      nodes: pods.map((at) => nodeOf(table.pod(uidOf(at))!.nodeName)),
    }));
    this.#model.speeds(placements).forEach((speed, at) => {
      const subject = `the speed of job ${placements[at].job.name}`;
      dispatcher.setSpeed(running[at], checkedNumber(speed, subject, 0), nowMillis);
    });
  }

  /** One object for each job and node, as they are now. */
  #views(): { jobOf: (at: number) => RunningJob; nodeOf: (name: string) => UsedNode } {
    const { table } = this.#run.scheduler;
    const [jobs, nodes] = [new Map<JobKey, RunningJob>(), new Map<string, UsedNode>()];
    const jobOf = (at: number) => {
      const key = this.#keyOf(at);
      if (!jobs.has(key)) jobs.set(key, this.#runningJobOf(at));
      return jobs.get(key)!;
    };
    const nodeOf = (name: string) => {
      if (nodes.has(name)) return nodes.get(name)!;
      const own = new Set(this.#podsOn(name).sort((a, b) => a - b).map(jobOf));
      const node = { ...modelNodeOf(table.nodes[table.rowOf(name)]!), jobs: [...own] };
      nodes.set(name, node);
      return node;
    };
    return { jobOf, nodeOf };
  }

  #runningJobOf(at: number): RunningJob {
    const { workload: { pods }, scheduler: { table } } = this.#run;
    const job = this.#run.jobOf(at);
    const placed = job.flatMap((it) => table.pod(uidOf(it)) ?? []);
    return Object.assign(modelJobOf(job.map((it) => pods[it])), {
      nodes: placed.map(({ nodeName }) => nodeName),
      gpus: placed.map(({ pod }) => [...table.gpus.givenTo(pod)]),
    });
  }

  #podsOn(name: string): number[] {
    const { table } = this.#run.scheduler;
    const row = table.rowOf(name);
    return row < 0 ? [] : table.podsAt(row).map(({ uid }) => indexOf(uid));
  }

  #keyOf(at: number): JobKey {
    return this.#run.workload.pods[at].gang ?? at;
  }
}
