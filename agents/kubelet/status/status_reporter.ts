/**
 * Sends the status of pods to the API server, with the events that follow from its changes. A pod
 * whose containers can still restart never waits for that.
 */
import { isTerminal, isTerminalPhase } from "../../api/conditions.ts";
import { LOCAL_POD_IP } from "../../api/kinds/pod/local_programs.ts";
import type { CompleteConfig } from "../config.ts";
import { newBackOffs } from "./container_status.ts";
import { isSubset } from "./is_subset.ts";
import type { KnownPod } from "../known_pod.ts";
import { recordContainer } from "../perform_context.ts";
import type { PodPlan } from "../plan_pod.ts";
import type { PodApi } from "../pod_api.ts";
import type { Observed } from "../pod_containers.ts";
import type { PodSyncParts } from "../pod_sync_parts.ts";
import { endedConditions, resizeNotes } from "../resize/resize_status.ts";
import { NO_RUNTIME_STATE } from "../runtime_view.ts";
import { podStatus } from "./status.ts";

/** The report of a pod that is being sent, and the one after it. */
interface Sending {
  readonly sent: Promise<void>;
  next?: { observed: Observed; readonly sent: Promise<void> };
}

export class StatusReporter {
  readonly #config: CompleteConfig;
  readonly #parts: PodSyncParts;
  readonly #api: PodApi;
  readonly #onFailure: (known: KnownPod, error: Error) => void;
  readonly #sending = new Map<KnownPod, Sending>();
  /** Pods whose terminal phase was reported; the watch can deliver older versions after that. */
  readonly #final = new WeakSet<KnownPod>();
  #isStopped = false;

  /** @param onFailure called for a failed report that no sync has waited for */
  constructor(
    config: CompleteConfig,
    parts: PodSyncParts,
    api: PodApi,
    onFailure: (known: KnownPod, error: Error) => void,
  ) {
    this.#onFailure = onFailure;
    this.#config = config;
    this.#parts = parts;
    this.#api = api;
  }

  /**
   * Posts the pod's status if it differs from the API server's. Of the states that arrive during a
   * request, only the last one follows it.
   */
  report(known: KnownPod, observed: Observed): Promise<void> {
    const sending = this.#sending.get(known);
    if (sending === undefined) return this.#begin(known, observed);
    const follow = () => this.#begin(known, sending.next!.observed);
    sending.next ??= { observed, sent: sending.sent.then(follow, follow) };
    sending.next.observed = observed;
    return sending.next.sent;
  }

  stop(): void {
    this.#isStopped = true;
  }

  #begin(known: KnownPod, observed: Observed): Promise<void> {
    const sent = this.#send(known, observed).finally(() => {
      if (this.#sending.get(known)?.next === undefined) this.#sending.delete(known);
    });
    this.#sending.set(known, { sent });
    return sent;
  }

  #statusOf({ memory, pod }: KnownPod, observed: Observed): ReturnType<typeof podStatus> {
    const { clock, facts, identity } = this.#config;
    return podStatus(pod, observed, memory, {
      nowMillis: clock.nowMillis(),
      hostIPs: facts.addresses,
      runtimeName: identity.runtime.name,
    });
  }

  async #send(known: KnownPod, observed: Observed): Promise<void> {
    if (this.#isStopped || known.memory.life.stage === "gone") return;
    const { programs } = this.#config;
    const { pod } = known;
    const isRemoved = pod.metadata.deletionTimestamp !== undefined && observed === NO_RUNTIME_STATE;
    if (isRemoved && (this.#final.has(known) || isTerminal(pod))) return;
    const status = this.#statusOf(known, observed);
    if (programs !== undefined && status.podIP !== undefined) {
      Object.assign(status, { podIP: LOCAL_POD_IP, podIPs: [{ ip: LOCAL_POD_IP }] });
    }
    const hasEnded = endedConditions(pod, status).length > 0;
    if (!hasEnded && isSubset(status, pod.status ?? {})) return;
    const { message, reason } = status;
    if (typeof reason === "string" && reason !== pod.status?.reason) {
      this.#parts.events.record({ about: pod, type: "Warning", reason, message: String(message) });
    }
    for (const note of newBackOffs(pod, status)) {
      recordContainer(this.#parts.events, pod, note.container, { type: "Warning", ...note });
    }
    for (const note of resizeNotes(pod, status)) this.#parts.events.record({ about: pod, ...note });
    if (status.phase === "Running" && pod.status?.phase !== "Running") {
      this.#parts.metrics.podStarted(known.seenAtMillis);
    }
    const response = await this.#api.report(pod, status);
    if (isTerminalPhase(response?.status?.phase)) this.#final.add(known);
    // Changes that arrived in the meantime are newer.
    if (response !== null && known.pod === pod) known.pod = { ...pod, status: response.status };
  }

  /** Waits only for the report of a pod that ends: its next steps remove what the status shows. */
  async reportBefore(known: KnownPod, observed: Observed, { actions }: PodPlan): Promise<void> {
    // No container is being started, so one without a successor has really ended.
    known.memory.runs.replaced.clear();
    const isEnding = known.pod.metadata.deletionTimestamp !== undefined ||
      actions.some(({ kind }) => kind === "stopSandbox") &&
        isTerminalPhase(this.#statusOf(known, observed).phase);
    const sent = this.report(known, observed);
    if (isEnding) await sent;
    else sent.catch((error) => this.#onFailure(known, error));
  }

  /**
   * Reports a state in the middle of a sync. It never ends the pod: a container can be between two
   * runs, and the pod's devices are not free yet.
   */
  async reportMeanwhile(known: KnownPod, observed: Observed): Promise<void> {
    const containers = observed.containers.map((one) =>
      one.id === known.memory.runs.starting ? { ...one, state: "created" as const } : one
    );
    const shown = { ...observed, containers };
    if (!isTerminalPhase(this.#statusOf(known, shown).phase)) await this.report(known, shown);
  }
}
