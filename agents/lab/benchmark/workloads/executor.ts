/**
 * Runs one workload: its operations in order.
 * Source: executor.go of kube-scheduler's scheduler_perf (v1.36).
 */
import type { KubeObject } from "../../../api/meta.ts";
import { pods } from "../../../api/resources.ts";
import type { Client } from "../../../client/client.ts";
import type { InformerSet } from "../../../client/informer_set.ts";
import { type HollowNodes, runHollowNodes } from "../../../kubelet/hollow/run.ts";
import { type Clock, sleep } from "../../../machine/clock.ts";
import type { Addressing } from "../profiles/addressing.ts";
import { nodeDefault } from "./cases/nodes.ts";
import { inParallel, ObjectWriter } from "./object_writer.ts";
import type { Progress } from "./progress.ts";
import { createTraceNodes, namespacesOf, type ReplayDeps, TraceReplay } from "./replay.ts";
import type { ReplayResult } from "./replay_times.ts";
import { jobOf } from "./job_objects.ts";
import {
  type Churn,
  type Count,
  type CreateJobs,
  type CreateNodes,
  type CreatePods,
  type DeletePods,
  type Operation,
  type Replay,
  resolveCount,
  type Selected,
  type Template,
} from "./workload.ts";

const HOSTNAME = "kubernetes.io/hostname";
/** As the default node; leases as long as their holders may leave them. */
const HOLLOW_NODE = { cpu: "4", memory: "32Gi", pods: 110, leaseIntervalMillis: 39_000 } as const;
/** Fixed, so that the results of all versions include the same Events. */
export const EVENT_NODES = 10;

/** The pods of one operation, which it waits for. */
export interface Phase {
  readonly namespaces: readonly string[];
  readonly pods: number;
  readonly isMeasured: boolean;
  /** Of a trace, which takes the times of its pods itself. */
  readonly replayed?: () => ReplayResult;
}

export interface ExecutorDeps extends Pick<ReplayDeps, "endClock" | "nowMicros"> {
  /** Creates the workload's objects. */
  readonly client: Client;
  readonly informers: InformerSet;
  readonly clock: Clock;
  readonly progress: Progress;
  readonly addressing: Addressing;
  /** Called once, when the first nodes exist and before anything else is created. */
  readonly onNodes?: () => Promise<void>;
  /** Waits until the scheduler has finished the work of earlier operations. */
  readonly settle?: () => Promise<void>;
  /** Surrounds each phase. @param perform creates its pods, and waits until they are bound */
  readonly observe: (phase: Phase, perform: () => Promise<void>) => Promise<void>;
}

export class Executor {
  readonly #deps: ExecutorDeps;
  readonly #selected: Selected;
  readonly #writer: ObjectWriter;
  /** Pods that no operation has waited for yet, by namespace. */
  readonly #pending = new Map<string, number>();
  readonly #background: Promise<void>[] = [];
  readonly #fleets: HollowNodes[] = [];
  #isOver = false;
  #isLast = false;
  #hasAnnounced = false;
  #nodeCount = 0;

  constructor(deps: ExecutorDeps, selected: Selected) {
    this.#deps = deps;
    this.#selected = selected;
    this.#writer = new ObjectWriter(deps.client, deps.addressing);
  }

  /** Nodes that were created so far. */
  get nodeCount(): number {
    return this.#nodeCount;
  }

  /** Errors: rejects with ApiError, NotServed, and Stalled if pods are not scheduled. */
  async run(): Promise<void> {
    try {
      for (const [index, operation] of this.#selected.testCase.operations.entries()) {
        const { opcode } = operation;
        if (opcode !== "createNodes" && opcode !== "replay" && this.#nodeCount > 0) {
          await this.#announceNodes();
        }
        // Pod sets are several phases.
        this.#isLast = index === this.#selected.testCase.operations.length - 1 &&
          opcode !== "createPodSets";
        await this.#perform(operation, index);
      }
    } finally {
      this.#isOver = true;
      await Promise.all(this.#background);
      await Promise.all(this.#fleets.map((fleet) => fleet.stop()));
    }
  }

  async #announceNodes(): Promise<void> {
    if (this.#hasAnnounced) return;
    this.#hasAnnounced = true;
    await this.#deps.onNodes?.();
  }

  async #perform(operation: Operation, index: number): Promise<void> {
    switch (operation.opcode) {
      case "createNodes":
        return this.#createNodes(operation, index);
      case "createNamespaces": {
        const count = this.#count(operation.count);
        for (let i = 0; i < count; i++) {
          await this.#writer.createNamespace(`${operation.prefix}-${i}`, operation.template);
        }
        return;
      }
      case "createPods":
        return this.#createPods(operation, operation.namespace ?? `namespace-${index}`);
      case "createJobs":
        return this.#createJobs(operation, `namespace-${index}`);
      case "replay":
        return this.#replay(operation);
      case "createPodSets": {
        const count = this.#count(operation.count);
        for (let i = 0; i < count; i++) {
          await this.#createPods(operation.createPods, `${operation.namespacePrefix}-${i}`);
        }
        return;
      }
      case "createAny":
        if (operation.namespace) await this.#writer.createNamespace(operation.namespace);
        await this.#createAny(operation.template, operation.namespace);
        return;
      case "churn":
        return this.#churn(operation, `namespace-${index}`);
      case "barrier":
        return this.#barrier(operation.stageRequirement ?? "Scheduled", operation.namespaces);
      case "sleep":
        return sleep(this.#deps.clock, operation.durationMillis);
      case "deletePods":
        return this.#deletePods(operation);
    }
  }

  async #createNodes(operation: CreateNodes, index: number): Promise<void> {
    const { label, attachable } = operation;
    const template = operation.template ?? {
      ...nodeDefault,
      metadata: { generateName: `node-${index}-` },
    };
    const count = this.#count(operation.count);
    this.#nodeCount += count;
    if (operation.hollow) return this.#startHollowNodes(count);
    await inParallel(count, async (i) => {
      const name = template.metadata.name ?? `${template.metadata.generateName}${i}`;
      const labels = {
        ...template.metadata.labels,
        [HOSTNAME]: name,
        ...(label === undefined ? {} : { [label.key]: label.values[i % label.values.length] }),
      };
      await this.#writer.create(template, { name, labels });
      if (attachable === undefined) return;
      const { driver: driverName, count } = attachable;
      const driver = { name: driverName, nodeID: name, allocatable: { count } };
      await this.#writer.create(
        {
          apiVersion: "storage.k8s.io/v1",
          kind: "CSINode",
          metadata: {},
          spec: { drivers: [driver] },
        },
        { name },
      );
    });
  }

  async #startHollowNodes(count: number): Promise<void> {
    const { client, clock } = this.#deps;
    const config = { ...HOLLOW_NODE, nodes: count, eventNodes: EVENT_NODES };
    const fleet = runHollowNodes({ client, clock, config });
    this.#fleets.push(fleet);
    await fleet.ready;
  }

  async #createPods(operation: CreatePods, namespace: string): Promise<void> {
    const { addressing, progress } = this.#deps;
    await this.#writer.createNamespace(namespace);
    const given = operation.template ?? this.#selected.testCase.podTemplate;
    if (given === undefined) throw new Error("neither operation nor case has a pod template");
    const count = this.#count(operation.count);
    const wanted = (progress.present.get(namespace) ?? 0) + count;
    const { collectMetrics: isMeasured = false, volume } = operation;
    const size = operation.gangSize === undefined ? 0 : this.#count(operation.gangSize);
    const create = async () => {
      const templates = size === 0 ? [addressing.pod(given, namespace)] : [];
      for (let i = 0; size > 0 && i * size < count; i++) {
        const gang = { name: `gang-${i}`, size: Math.min(size, count - i * size) };
        templates.push(await this.#writer.createGang(given, namespace, gang));
      }
      await this.#paced(count, isMeasured, async (i) => {
        const template = templates[size === 0 ? 0 : Math.floor(i / size)];
        // As upstream makes them: each pod right after its own volume and claim.
        if (volume !== undefined) await this.#createVolume(volume, namespace, i);
        await this.#writer.create(volume ? withClaim(template, `pvc-${i}`) : template, {
          namespace,
        });
      });
    };
    if (operation.skipWaitToCompletion) {
      await create();
      this.#pending.set(namespace, wanted);
      return;
    }
    await this.#observe({ namespaces: [namespace], pods: count, isMeasured }, async () => {
      await create();
      await progress.whenScheduled(namespace, wanted);
    });
  }

  async #createJobs(operation: CreateJobs, namespace: string): Promise<void> {
    const { addressing, progress } = this.#deps;
    await this.#writer.createNamespace(namespace);
    const count = this.#count(operation.count);
    const size = this.#count(operation.podsPerJob);
    const runMillis = 1000 * this.#count(operation.runSeconds);
    const single = addressing.pod(operation.template, namespace);
    await this.#observe(
      { namespaces: [namespace], pods: count * size, isMeasured: true },
      async () => {
        await this.#paced(count, true, async (i) => {
          const name = `job-${i}`;
          const pod = operation.isGang
            ? await this.#writer.createGang(operation.template, namespace, { name, size })
            : single;
          const job = addressing.job(jobOf(pod, size, runMillis), namespace);
          await this.#writer.create(job, { namespace, name });
        });
        await progress.whenBound([namespace], count * size);
      },
    );
  }

  async #replay(operation: Replay): Promise<void> {
    const { trace } = operation;
    this.#nodeCount += trace.nodes.length;
    await createTraceNodes(trace, this.#writer, this.#deps.clock);
    await this.#announceNodes();
    const namespaces = namespacesOf(trace);
    for (const name of namespaces) await this.#writer.createNamespace(name);
    const replay = new TraceReplay(operation, { ...this.#deps, writer: this.#writer });
    const replayed = () => replay.result();
    try {
      const phase = { namespaces, pods: trace.pods.length, isMeasured: true, replayed };
      await this.#observe(phase, () => replay.run());
    } finally {
      replay.stop();
    }
  }

  /** Work in the background ends with the last operation, so that the scheduler comes to rest. */
  async #observe(phase: Phase, perform: () => Promise<void>): Promise<void> {
    if (phase.isMeasured) await this.#settle();
    await this.#deps.observe(phase, async () => {
      try {
        await perform();
      } finally {
        this.#isOver ||= this.#isLast;
      }
    });
  }

  /** A scheduler can't come to rest during work in the background, so that work waits instead. */
  async #settle(): Promise<void> {
    if (this.#background.length === 0) await this.#deps.settle?.();
  }

  /** Calls `work` for each index, at the workload's rate if it is measured. */
  #paced(count: number, isMeasured: boolean, work: (i: number) => Promise<void>): Promise<void> {
    const { perSecond } = this.#selected;
    if (!isMeasured || perSecond === undefined) return inParallel(count, work);
    const { clock } = this.#deps;
    const startMillis = clock.nowMillis();
    return inParallel(count, async (i) => {
      const leftMillis = startMillis + i * 1000 / perSecond - clock.nowMillis();
      if (leftMillis > 0) await sleep(clock, leftMillis);
      await work(i);
    });
  }

  /** A claim and a volume that are bound to each other already. */
  async #createVolume(
    { volume, claim }: NonNullable<CreatePods["volume"]>,
    namespace: string,
    index: number,
  ): Promise<void> {
    const claimName = `pvc-${index}`;
    const name = `${namespace}-pv-${index}`;
    const spec = volume.spec as { readonly csi?: object };
    const claimRef = {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      namespace,
      name: claimName,
    };
    const csi = spec.csi && { csi: { ...spec.csi, volumeHandle: name } };
    const bound = { status: { phase: "Bound" } };
    const claimSpec = { ...claim.spec as object, volumeName: name };
    await this.#writer.create(
      { ...claim, spec: claimSpec, ...bound },
      { namespace, name: claimName },
      true,
    );
    await this.#writer.create(
      { ...volume, spec: { ...spec, ...csi, claimRef }, ...bound },
      { name },
      true,
    );
  }

  async #churn(operation: Churn, namespace: string): Promise<void> {
    await this.#writer.createNamespace(namespace);
    await this.#settle();
    const { mode, number = 0, templates, intervalMillis } = operation;
    const alive: KubeObject[][] = templates.map(() => []);
    const turn = async (template: Template, at: number) => {
      const old = alive[at];
      if (mode === "recreate" && old.length === number) {
        for (const object of old.splice(0)) await this.#writer.delete(object);
      } else if (number === 0 || old.length < number) {
        old.push(await this.#createAny(template, namespace));
      }
    };
    this.#background.push((async () => {
      for (;;) {
        await sleep(this.#deps.clock, intervalMillis);
        if (this.#isOver) return;
        for (let i = 0; i < templates.length; i++) await turn(templates[i], i);
      }
    })());
  }

  async #barrier(stage: "Scheduled" | "Attempted", names?: readonly string[]): Promise<void> {
    for (const [namespace, count] of [...this.#pending]) {
      if (names !== undefined && !names.includes(namespace)) continue;
      if (stage === "Attempted") await this.#deps.progress.whenAttempted(namespace, count);
      else {
        await this.#deps.progress.whenScheduled(namespace, count);
        this.#pending.delete(namespace);
      }
    }
  }

  async #deletePods(operation: DeletePods): Promise<void> {
    const { namespace, deletePodsPerSecond: rate = 0 } = operation;
    const doomed = this.#deps.informers.of(pods).lister.list(namespace);
    if (rate === 0) {
      await this.#deps.client.deleteCollection(pods, { namespace });
      return;
    }
    if (operation.skipWaitToCompletion) await this.#settle();
    const deleting = (async () => {
      for (const pod of doomed) {
        await sleep(this.#deps.clock, 1000 / rate);
        if (this.#isOver) return;
        await this.#writer.delete(pod);
      }
    })();
    if (operation.skipWaitToCompletion) this.#background.push(deleting);
    else await deleting;
  }

  #createAny(template: Template, namespace?: string): Promise<KubeObject> {
    const { addressing } = this.#deps;
    const object = template.kind === "Pod" ? addressing.pod(template, namespace ?? "") : template;
    return this.#writer.create(object, { namespace });
  }

  #count(count: Count): number {
    return resolveCount(count, this.#selected.workload.params);
  }
}

function withClaim(pod: Template, claimName: string): Template {
  const volumes = [{ name: "vol", persistentVolumeClaim: { claimName } }];
  return { ...pod, spec: { ...pod.spec as object, volumes } };
}
