/**
 * Runs any number of simulated nodes in one loop, with one timer and one watch of pods. Bound pods
 * become Running, exit and are deleted without containers.
 */
import { isServerPod } from "../../api/kinds/pod/server_pods.ts";
import { events, leases, nodes, pods } from "../../api/resources.ts";
import type { KubeObject } from "../../api/meta.ts";
import { ApiError, internalError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import type { Cancel, Clock } from "../../machine/clock.ts";
import { EventRecorder } from "../../runtime/events.ts";
import { type Change, Informer } from "../../client/informer.ts";
import { objectKey, parseObjectKey } from "../../client/lister.ts";
import { runWorkers, WorkQueue } from "../../runtime/work_queue.ts";
import {
  countNodes,
  HOLLOW_DEFAULTS,
  type HollowConfig,
  hollowLease,
  hollowNode,
  intervalsOf,
  LEASE_NAMESPACE,
  missingShape,
  nodeAddress,
  nodeName,
  nodeStatus,
  podPrefixOf,
  validateHollowConfig,
} from "./plan_hollow.ts";
import { type NodeCondition, nodeConditions } from "./node_conditions.ts";
import { planPod } from "./plan_hollow_pod.ts";
import { extendedAllocatable } from "../extended_resources.ts";
import type { KubeletBehind } from "../serve/node_server.ts";
import { serveHollow } from "./hollow_server.ts";
import type { StageEvent } from "./stages/stage.ts";
import { StagePlayer } from "./stages/stage_player.ts";
import { newUsageMemory, planUsage, type UsageMemory } from "./plan_usage.ts";
import { ruledUsage } from "./usage_rules.ts";
import { formatResourceMetrics } from "../usage/resource_metrics.ts";

export interface HollowOptions {
  /** For the shared watches, and by default for the nodes. */
  readonly client: Client;
  /** The client of one node, by its name. */
  readonly clientOf?: (node: string) => Client;
  readonly clock: Clock;
  readonly config?: Partial<HollowConfig>;
  /** Called with failed writes and watches; all are retried. */
  readonly onFailure?: (where: string, error: ApiError) => void;
}

export interface HollowNodes {
  readonly names: readonly string[];
  /** Resolves when every node is registered and pods are watched. */
  readonly ready: Promise<void>;
  /** Simulated usage of a node for `/metrics/resource`; undefined for other nodes. */
  resourceMetrics(nodeName: string): string | undefined;
  /** Documents of a node's kubelet API; undefined for other nodes. */
  served(nodeName: string): KubeletBehind | undefined;
  stop(): Promise<void>;
}

interface HollowNode {
  readonly index: number;
  readonly name: string;
  readonly client: Client;
  node?: KubeObject;
  lease?: KubeObject;
  startedMillis: number;
  leaseDueMillis: number;
  statusDueMillis: number;
  /** A write for the node is under way. */
  busy: boolean;
  /** Last numbers of the addresses that pods hold, by uid. */
  readonly addresses: Map<string, number>;
  /** Its accumulated usage; absent until the first request. */
  usage?: UsageMemory;
}

/** Shortest interval between two passes over the nodes. */
const SHORTEST_TICK_MILLIS = 100;
const LONGEST_TICK_MILLIS = 1_000;
const RETRY_MILLIS = 1_000;
const BY_NODE = "node";
const REGISTRATIONS_IN_FLIGHT = 32;
const MAX_HEARTBEATS_IN_FLIGHT = 64;

/** Starts the nodes. Errors: throws TypeError naming every problem of the configuration. */
export function runHollowNodes(options: HollowOptions): HollowNodes {
  const config = { ...HOLLOW_DEFAULTS, ...options.config };
  const problems = validateHollowConfig(config);
  if (problems.length > 0) throw new TypeError(problems.join("; "));
  const fleet = new Fleet(options, config);
  const ready = fleet.start();
  return {
    names: fleet.names,
    ready,
    resourceMetrics: (name) => fleet.resourceMetrics(name),
    served: (name) => fleet.served(name),
    stop: () => fleet.stop(),
  };
}

class Fleet {
  readonly #clock: Clock;
  readonly #config: HollowConfig;
  readonly #onFailure: (where: string, error: ApiError) => void;
  readonly #nodes: HollowNode[];
  readonly #byName = new Map<string, HollowNode>();
  readonly #renewalMillis: number;
  readonly #reportMillis: number;
  /** Heartbeats under way. */
  #beating = 0;
  /** Index of the node at which the next pass begins. */
  #nextIndex = 0;
  readonly #pods: Informer;
  /** Changes of the nodes by other clients. */
  readonly #nodeObjects: Informer;
  readonly #queue: WorkQueue;
  readonly #recorder: EventRecorder;
  readonly #stages: StagePlayer;
  readonly #nodeStages: StagePlayer;
  /** Uids of pods whose start has been reported. */
  readonly #announced = new Set<string>();
  #stopWorkers: () => Promise<void> = () => Promise.resolve();
  #cancelTick: Cancel = () => {};
  #stopped = false;

  constructor(options: HollowOptions, config: HollowConfig) {
    const { client, clock } = options;
    const clientOfNode = options.clientOf ?? (() => client);
    this.#clock = clock;
    this.#config = config;
    this.#onFailure = (where, error) => {
      // Requests in progress when the fleet stops fail with their server.
      if (!this.#stopped) options.onFailure?.(where, error);
    };
    const length = countNodes(config);
    ({ renewalMillis: this.#renewalMillis, reportMillis: this.#reportMillis } = intervalsOf(
      config,
      length,
    ));
    this.#nodes = Array.from({ length }, (_, index) => newNode(config, index, clientOfNode));
    for (const node of this.#nodes) this.#byName.set(node.name, node);
    this.#queue = new WorkQueue({ clock, baseDelayMillis: 50, maxDelayMillis: 10_000 });
    const clientOf = (name: string) => this.#byName.get(name)?.client ?? client;
    const recording = { client, clientOf, clock, resource: events, component: "kubelet" };
    this.#recorder = new EventRecorder(recording);
    const player = {
      clientOf,
      clock,
      stages: config.stages,
      record: (about: KubeObject, event: StageEvent) =>
        this.#recorder.record({
          about,
          host: about.spec.nodeName ?? about.metadata.name,
          ...event,
        }),
    };
    this.#stages = new StagePlayer({ ...player, resource: pods });
    this.#nodeStages = new StagePlayer({ ...player, resource: nodes });
    this.#pods = new Informer({
      client,
      clock,
      resource: pods,
      fieldSelector: "spec.nodeName!=",
      indexes: { [BY_NODE]: (pod) => [pod.spec.nodeName ?? ""] },
      onFailure: (error) => this.#onFailure("watch of pods", error),
    });
    this.#nodeObjects = new Informer({
      client,
      clock,
      resource: nodes,
      onFailure: (error) => this.#onFailure("watch of nodes", error),
    });
  }

  get names(): string[] {
    return this.#nodes.map((node) => node.name);
  }

  async start(): Promise<void> {
    this.#pods.addHandler((changes) => this.#observe(changes));
    this.#pods.start();
    // The first nodes must send heartbeats while the last ones register.
    this.#tick();
    let next = 0;
    const register = async () => {
      while (next < this.#nodes.length && !this.#stopped) {
        const node = this.#nodes[next++];
        while (!this.#stopped && !await this.#attempt(node, () => this.#register(node))) {
          await new Promise<void>((resolve) => this.#clock.after(RETRY_MILLIS, resolve));
        }
      }
    };
    await Promise.all(Array.from({ length: REGISTRATIONS_IN_FLIGHT }, register));
    this.#nodeObjects.addHandler((changes) => this.#observeNodes(changes));
    this.#nodeObjects.start();
    await this.#pods.whenSynced();
    if (this.#stopped) return;
    this.#stopWorkers = runWorkers({
      queue: this.#queue,
      workers: this.#config.concurrency,
      work: (key) => this.#work(key),
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancelTick();
    this.#pods.stop();
    this.#nodeObjects.stop();
    this.#recorder.stop();
    await this.#stopWorkers();
  }

  resourceMetrics(name: string): string | undefined {
    const node = this.#byName.get(name);
    if (node === undefined) return undefined;
    const usage = this.#usageOf(node);
    return formatResourceMetrics(usage.node, usage.containers);
  }

  served(name: string): KubeletBehind | undefined {
    const node = this.#byName.get(name);
    return node && serveHollow(() => ({
      node: node.node ?? { metadata: { name } },
      startedAtMillis: node.startedMillis,
      pods: () => this.#pods.lister.byIndex(BY_NODE, name),
      usage: () => this.#usageOf(node),
    }));
  }

  #usageOf(node: HollowNode) {
    const nowMillis = this.#clock.nowMillis();
    node.usage ??= newUsageMemory(nowMillis);
    // The server's own usage does not belong to a simulated node.
    const bound = this.#pods.lister.byIndex(BY_NODE, node.name).filter((pod) => !isServerPod(pod));
    const { usageRules } = this.#config;
    const about = node.node ?? { metadata: { name: node.name } };
    return planUsage(
      bound,
      node.usage,
      nowMillis,
      (resource, pod, container) =>
        ruledUsage(usageRules, resource, { pod, node: about, container }),
    );
  }

  /**
   * Renews the Leases that are due; nodes are distributed evenly over the interval, so a tick has
   * little to do. After a delay many are due: they are renewed in parts, so that other work can run
   * in between.
   */
  #tick(): void {
    if (this.#stopped) return;
    const nowMillis = this.#clock.nowMillis();
    const { length } = this.#nodes;
    for (let left = length; left > 0 && this.#beating < MAX_HEARTBEATS_IN_FLIGHT; left--) {
      const node = this.#nodes[this.#nextIndex];
      this.#nextIndex = (this.#nextIndex + 1) % length;
      if (node.busy || node.node === undefined) continue;
      if (isDue(node.statusDueMillis, this.#reportMillis, nowMillis)) {
        node.statusDueMillis = nowMillis + this.#reportMillis;
        void this.#beat(node, () => this.#report(node));
      } else if (isDue(node.leaseDueMillis, this.#renewalMillis, nowMillis)) {
        node.leaseDueMillis = nowMillis + this.#renewalMillis;
        void this.#beat(node, () => this.#renew(node));
      }
    }
    const wait = Math.min(
      LONGEST_TICK_MILLIS,
      Math.max(SHORTEST_TICK_MILLIS, this.#renewalMillis / length),
    );
    this.#cancelTick = this.#clock.after(wait, () => this.#tick());
  }

  async #beat(node: HollowNode, write: () => Promise<void>): Promise<void> {
    this.#beating++;
    try {
      await this.#attempt(node, write);
    } finally {
      this.#beating--;
    }
  }

  /**
   * @returns false if the API server rejected it; it is retried at the next due time, or earlier.
   */
  async #attempt(node: HollowNode, write: () => Promise<void>): Promise<boolean> {
    node.busy = true;
    try {
      await write();
      return true;
    } catch (error) {
      this.#onFailure(node.name, apiErrorOf(error));
      node.leaseDueMillis = Math.min(
        node.leaseDueMillis,
        this.#clock.nowMillis() + RETRY_MILLIS,
      );
      return false;
    } finally {
      node.busy = false;
    }
  }

  async #register(node: HollowNode): Promise<void> {
    const nowMillis = this.#clock.nowMillis();
    const { index, name } = node;
    node.startedMillis = nowMillis;
    const draft = hollowNode(this.#config, index, nowMillis);
    try {
      node.node = await node.client.create(nodes, draft);
    } catch (error) {
      if (!(error instanceof ApiError) || error.reason !== "AlreadyExists") throw error;
      node.node = await node.client.get<KubeObject>(nodes, { name });
      const body = missingShape(node.node, draft);
      const type = "application/merge-patch+json";
      if (body !== null) node.node = await node.client.patch(nodes, { name }, { type, body });
    }
    // A node that was there before, or a server that takes no status at creation.
    const heard = node.node.status?.conditions?.[0]?.lastHeartbeatTime;
    if (heard !== draft.status.conditions[0].lastHeartbeatTime) {
      const status = nodeStatus(this.#config, { index, nowMillis, startedMillis: nowMillis });
      node.node = await patchStatus(node, status);
    }
    await this.#renew(node);
    const count = this.#nodes.length;
    node.leaseDueMillis = nowMillis + this.#renewalMillis * (index + 1) / count;
    node.statusDueMillis = nowMillis + this.#reportMillis * (index + 1) / count;
  }

  async #renew(node: HollowNode): Promise<void> {
    const nowMillis = this.#clock.nowMillis();
    const at = { nowMillis, intervalMillis: this.#renewalMillis };
    if (node.lease !== undefined) {
      try {
        node.lease = await node.client.update(leases, hollowLease(node.node!, at, node.lease));
        return;
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        if (error.code !== 404 && error.code !== 409) throw error;
        node.lease = undefined;
      }
    }
    try {
      node.lease = await node.client.create(leases, hollowLease(node.node!, at));
    } catch (error) {
      if (!(error instanceof ApiError) || error.reason !== "AlreadyExists") throw error;
      const place = { namespace: LEASE_NAMESPACE, name: node.name };
      const old = await node.client.get<KubeObject>(leases, place);
      node.lease = await node.client.update(leases, hollowLease(node.node!, at, old));
    }
  }

  async #report(node: HollowNode): Promise<void> {
    const nowMillis = this.#clock.nowMillis();
    const { startedMillis } = node;
    try {
      const known: readonly NodeCondition[] = this.#current(node)?.status?.conditions ?? [];
      const healthy: readonly NodeCondition[] = nodeConditions({ nowMillis, startedMillis });
      const own = this.#nodeStages.speaksFor(node.node?.metadata.uid)
        ? healthy.map((one) => ({
          ...known.find(({ type }) => type === one.type) ?? one,
          lastHeartbeatTime: one.lastHeartbeatTime,
        }))
        : healthy;
      const foreign = known.filter((one) => !own.some((mine) => mine.type === one.type));
      node.node = await patchStatus(node, { conditions: [...own, ...foreign] });
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 404) throw error;
      // The node was deleted; a running kubelet registers it again.
      await this.#register(node);
    }
  }

  /** As others have changed it, too. */
  #current({ name, node }: HollowNode): KubeObject | undefined {
    return this.#nodeObjects.lister.get({ name }) ?? node;
  }

  #observe(changes: readonly Change[]): void {
    for (const { type, object } of changes) {
      const node = this.#byName.get(object.spec?.nodeName ?? "");
      if (node === undefined || isServerPod(object)) continue;
      if (type === "delete") {
        node.addresses.delete(object.metadata.uid!);
        this.#announced.delete(object.metadata.uid!);
        this.#stages.forget(object.metadata.uid!);
      } else {
        this.#queue.add(objectKey(object));
      }
    }
  }

  #observeNodes(changes: readonly Change[]): void {
    for (const { type, object } of changes) {
      const { name, uid } = object.metadata;
      if (!this.#byName.has(name!)) continue;
      if (type === "delete") this.#nodeStages.forget(uid!);
      else if (!this.#nodeStages.isIdle || extendedAllocatable(object.status) !== null) {
        this.#queue.add(name!);
      }
    }
  }

  /** @param key `namespace/name` of a pod, or the name of a node */
  async #work(key: string): Promise<void> {
    if (!key.includes("/")) return await this.#workNode(key);
    const pod = this.#pods.lister.get(parseObjectKey(key));
    const node = this.#byName.get(pod?.spec.nodeName ?? "");
    if (pod === undefined || node === undefined) return;
    const place = {
      nodeName: node.name,
      hostAddress: nodeAddress(node.index),
      podAddress: `${podPrefixOf(node.node, node.index)}.${addressOf(node, pod)}`,
      nowMillis: this.#clock.nowMillis(),
      startMillis: this.#config.startMillis,
    };
    try {
      const played = await this.#stages.play(pod, place);
      if (typeof played === "number") this.#queue.addAfter(key, played);
      if (played !== "default") return this.#queue.forget(key);
      const action = planPod(pod, place);
      switch (action.kind) {
        case "none":
          break;
        case "wait":
          this.#queue.addAfter(key, action.millis);
          break;
        case "remove":
          await this.#remove(node, pod);
          break;
        case "report":
          await node.client.patch(pods, { ...placeOf(pod), subresource: "status" }, {
            type: "application/merge-patch+json",
            body: { metadata: { uid: pod.metadata.uid }, status: action.status },
          });
          if (action.started) this.#notify(node, pod);
      }
      this.#queue.forget(key);
    } catch (thrown) {
      const error = apiErrorOf(thrown);
      // Deleted, or another pod with the same name: the watch will show it.
      if (error.code === 404 || error.code === 409) return;
      this.#onFailure(key, error);
      this.#queue.addRateLimited(key);
    }
  }

  /** Makes capacity that a client has added to a node allocatable, and applies its stages. */
  async #workNode(name: string): Promise<void> {
    const found = this.#nodeObjects.lister.get({ name });
    if (found === undefined) return;
    const node = this.#byName.get(name)!;
    try {
      const allocatable = extendedAllocatable(found.status);
      if (allocatable !== null) await patchStatus(node, { allocatable });
      const played = await this.#nodeStages.play(found, {
        nodeName: name,
        hostAddress: nodeAddress(node.index),
        podAddress: "",
        nowMillis: this.#clock.nowMillis(),
      });
      if (typeof played === "number") this.#queue.addAfter(name, played);
      this.#queue.forget(name);
    } catch (thrown) {
      const error = apiErrorOf(thrown);
      if (error.code === 404 || error.code === 409) return;
      this.#onFailure(name, error);
      this.#queue.addRateLimited(name);
    }
  }

  async #remove(node: HollowNode, pod: KubeObject): Promise<void> {
    // Finalizers may hold it longer; then there is nothing left to do here.
    if (pod.metadata.deletionGracePeriodSeconds === 0) return;
    await node.client.delete(pods, placeOf(pod), {
      gracePeriodSeconds: 0,
      preconditions: { uid: pod.metadata.uid! },
    });
  }

  #notify(node: HollowNode, pod: KubeObject): void {
    if (node.index >= this.#config.eventNodes || this.#announced.has(pod.metadata.uid!)) return;
    this.#announced.add(pod.metadata.uid!);
    for (const { name, image } of pod.spec.containers) {
      const about = {
        about: pod,
        type: "Normal" as const,
        fieldPath: `spec.containers{${name}}`,
        host: node.name,
      };
      const pulled = `Container image "${image}" already present on machine`;
      this.#recorder.record({ ...about, reason: "Pulled", message: pulled });
      this.#recorder.record({ ...about, reason: "Created", message: "Container created" });
      this.#recorder.record({ ...about, reason: "Started", message: "Container started" });
    }
  }
}

/** More than an interval away is only what was planned before the clock was set back. */
function isDue(dueMillis: number, intervalMillis: number, nowMillis: number): boolean {
  return nowMillis >= dueMillis || dueMillis - nowMillis > intervalMillis;
}

function patchStatus(
  { client, name }: HollowNode,
  status: Record<string, unknown>,
): Promise<KubeObject> {
  return client.patch<KubeObject>(nodes, { name, subresource: "status" }, {
    type: "application/merge-patch+json",
    body: { status },
  });
}

function newNode(
  config: HollowConfig,
  index: number,
  clientOf: (node: string) => Client,
): HollowNode {
  const name = nodeName(config, index);
  return {
    index,
    name,
    client: clientOf(name),
    startedMillis: 0,
    leaseDueMillis: Infinity,
    statusDueMillis: Infinity,
    busy: false,
    addresses: new Map(),
  };
}

/** Other errors come from users' stages and usage rules; they must not end the process. */
function apiErrorOf(error: unknown): ApiError {
  return error instanceof ApiError ? error : internalError((error as Error).message);
}

function placeOf(pod: KubeObject): { namespace: string; name: string } {
  return { namespace: pod.metadata.namespace!, name: pod.metadata.name! };
}

/** The last number of a pod's address: the one it has, or the lowest that is free, from 2. */
function addressOf(node: HollowNode, pod: KubeObject): number {
  const uid = pod.metadata.uid!;
  const known = node.addresses.get(uid);
  if (known !== undefined) return known;
  const taken = new Set(node.addresses.values());
  const stored = Number(pod.status?.podIP?.split(".")[3]);
  let number = stored >= 2 && !taken.has(stored) ? stored : 2;
  while (taken.has(number) && number < 254) number++;
  node.addresses.set(uid, number);
  return number;
}
