/** Registers this machine as a node, and keeps its Node object and its Lease up to date. */
import type { KubeObject } from "../../api/meta.ts";
import { nodes } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { CompleteConfig } from "../config.ts";
import { KeyedQueue } from "../keyed_queue.ts";
import { newNode, registerNode, renewLease, type ReportContext, reportNode } from "./node.ts";
import type { RuntimeCondition, RuntimeVersion } from "../runtime_port.ts";

/** Longest interval between status updates of an unchanged node. */
const QUIET_MILLIS = 300_000;

export class NodeStatus {
  readonly #config: CompleteConfig;
  readonly #observe: () => Omit<ReportContext, "nowMillis" | "quietMillis" | "runtime">;
  readonly #reports = new KeyedQueue();
  #waiting: Promise<void> | null = null;
  #object: KubeObject = { metadata: {} };
  #runtime: RuntimeVersion;
  /** The logged message of each condition of the runtime, by type. */
  readonly #logged = new Map<string, string>();

  /** @param observe returns the state of the machine for the status */
  constructor(
    config: CompleteConfig,
    observe: () => Omit<ReportContext, "nowMillis" | "quietMillis" | "runtime">,
  ) {
    this.#config = config;
    this.#observe = observe;
    this.#runtime = config.identity.runtime;
  }

  /** The Node object as it was last reported. */
  get object(): KubeObject {
    return this.#object;
  }

  async register(): Promise<void> {
    this.#object = await registerNode(this.#config.client, this.#draft());
    await this.report(0);
    await this.renewLease();
  }

  /** Pods start also while admission prevents the registration, and are checked against the Node. */
  async readUnlessRegistered(): Promise<void> {
    const before = this.#object;
    if (before.metadata.name !== undefined) return;
    const { client, identity: { name } } = this.#config;
    const found = await client.get<KubeObject>(nodes, { name }).catch((error) => {
      if (error instanceof ApiError && error.code === 404) return this.#draft();
      throw error;
    });
    if (this.#object === before) this.#object = found;
  }

  #draft(): KubeObject {
    const { facts, identity, volumesDirectory } = this.#config;
    return newNode({ ...identity, volumesDirectory }, facts);
  }

  /** One after the other: an older list of the volumes in use must not replace a newer one. */
  report(quietMillis = QUIET_MILLIS): Promise<void> {
    // Callers share a report that has not begun.
    if (this.#waiting !== null && quietMillis === QUIET_MILLIS) return this.#waiting;
    const mustWait = this.#reports.isBusy("");
    const report = this.#reports.run("", () => {
      this.#waiting = null;
      return this.#report(quietMillis);
    });
    if (mustWait) this.#waiting = report;
    return report;
  }

  async #report(quietMillis: number): Promise<void> {
    const { client, clock, facts, runtime } = this.#config;
    // The runtime can be upgraded while the kubelet runs.
    this.#runtime = await runtime.version().catch(() => this.#runtime);
    const identity = { ...this.#config.identity, runtime: this.#runtime };
    const nowMillis = clock.nowMillis();
    const context = {
      ...this.#observe(),
      nowMillis,
      quietMillis,
      runtime,
      onRuntimeWarning: this.#logOnce,
    };
    this.#object = await reportNode(client, identity, facts, context);
  }

  readonly #logOnce = ({ message, type }: RuntimeCondition): void => {
    if (this.#logged.get(type) === message) return;
    this.#logged.set(type, message);
    this.#config.log("warn", `the container runtime reports ${type}=false: ${message}`);
  };

  renewLease(): Promise<void> {
    const { client, clock } = this.#config;
    return renewLease(client, this.#object, clock.nowMillis());
  }
}
