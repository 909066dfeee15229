/** Registers this machine as a node, and keeps its Node object and its Lease up to date. */
import type { KubeObject } from "../../api/meta.ts";
import { nodes } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { CompleteConfig } from "../config.ts";
import { newNode, registerNode, renewLease, type ReportContext, reportNode } from "./node.ts";
import type { RuntimeCondition, RuntimeVersion } from "../runtime_port.ts";
import { isAdmissionFailure } from "../../client/write_at_start.ts";

/** Longest interval between status updates of an unchanged node. */
const QUIET_MILLIS = 300_000;

export class NodeStatus {
  readonly #config: CompleteConfig;
  readonly #observe: () => Omit<ReportContext, "nowMillis" | "quietMillis" | "runtime">;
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
    const { client, facts, identity, volumesDirectory } = this.#config;
    const draft = newNode({ ...identity, volumesDirectory }, facts);
    try {
      this.#object = await registerNode(client, draft);
    } catch (error) {
      if (!isAdmissionFailure(error)) throw error;
      // The node's pods start nevertheless, and are checked against its labels and resources.
      this.#object = await client.get(nodes, { name: identity.name }).catch((failure) => {
        if (failure instanceof ApiError && failure.code === 404) return draft;
        throw failure;
      });
      throw error;
    }
    await this.report(0);
    await this.renewLease();
  }

  async report(quietMillis = QUIET_MILLIS): Promise<void> {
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
