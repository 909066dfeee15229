/** The number of scheduled pods by namespace, from the scheduler's own informer. */
import type { KubeObject } from "../../../api/meta.ts";
import type { Change, Informer } from "../../../client/informer.ts";

type Stage = "waiting" | "attempted" | "scheduled";

interface Milestone {
  readonly isMet: () => boolean;
  readonly resolve: () => void;
}

const TIMEOUT_MILLIS = 300_000;

export class Progress {
  readonly #scheduled = new Map<string, number>();
  readonly #attempted = new Map<string, number>();
  readonly #stop: () => void;
  #milestones: Milestone[] = [];
  #present = new Map<string, number>();

  /** Called with the number of pods of a namespace that were seen bound together. */
  onBound: (namespace: string, count: number) => void = () => {};

  constructor(informer: Informer) {
    this.#stop = informer.addHandler((changes) => this.#observe(changes));
  }

  close(): void {
    this.#stop();
  }

  /** Pods that exist now, by namespace. */
  get present(): ReadonlyMap<string, number> {
    return this.#present;
  }

  /** Resolves once that many pods have a node. Errors: rejects after five minutes. */
  whenScheduled(namespace: string, count: number): Promise<void> {
    const reached = () => this.#scheduled.get(namespace) ?? 0;
    return this.#when(
      () => reached() >= count,
      () => `${reached()} of ${count} pods of ${namespace} are scheduled`,
    );
  }

  /** As `whenScheduled`, for pods that were tried at least. */
  whenAttempted(namespace: string, count: number): Promise<void> {
    const reached = () =>
      (this.#scheduled.get(namespace) ?? 0) + (this.#attempted.get(namespace) ?? 0);
    return this.#when(
      () => reached() >= count,
      () => `${reached()} of ${count} pods of ${namespace} were attempted`,
    );
  }

  #when(isMet: () => boolean, describe: () => string): Promise<void> {
    if (isMet()) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(describe())), TIMEOUT_MILLIS);
      this.#milestones.push({
        isMet,
        resolve: () => {
          clearTimeout(timer);
          resolve();
        },
      });
    });
  }

  #observe(changes: readonly Change[]): void {
    const bound = new Map<string, number>();
    for (const { type, object, old } of changes) {
      const { namespace = "" } = object.metadata;
      // A deleted pod is reported in its last state.
      const before = type === "add" ? undefined : stageOf(old ?? object);
      const stage = type === "delete" ? undefined : stageOf(object);
      if (before === stage) continue;
      if (before === undefined) add(this.#present, namespace, 1);
      if (stage === undefined) add(this.#present, namespace, -1);
      this.#tally(before, namespace, -1);
      this.#tally(stage, namespace, 1);
      if (stage === "scheduled") add(bound, namespace, 1);
    }
    for (const [namespace, count] of bound) this.onBound(namespace, count);
    if (this.#milestones.length === 0) return;
    const met = this.#milestones.filter((milestone) => milestone.isMet());
    if (met.length === 0) return;
    this.#milestones = this.#milestones.filter((milestone) => !met.includes(milestone));
    for (const milestone of met) milestone.resolve();
  }

  #tally(stage: Stage | undefined, namespace: string, by: number): void {
    if (stage === "scheduled") add(this.#scheduled, namespace, by);
    else if (stage === "attempted") add(this.#attempted, namespace, by);
  }
}

function stageOf(pod: KubeObject): Stage {
  if (pod.spec?.nodeName) return "scheduled";
  const conditions: readonly { readonly type: string }[] = pod.status?.conditions ?? [];
  return conditions.some(({ type }) => type === "PodScheduled") ? "attempted" : "waiting";
}

function add(counts: Map<string, number>, key: string, by: number): void {
  counts.set(key, (counts.get(key) ?? 0) + by);
}
