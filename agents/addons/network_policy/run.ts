/**
 * Reconciles one node's policy rules with NetworkPolicies, Pods and Namespaces. A pod starts only
 * after its rules are in the kernel. Rules are not read back from the kernel.
 */
import { equalJson } from "../../api/json_values.ts";
import type { KubeObject } from "../../api/meta.ts";
import { namespaces, pods } from "../../api/resources.ts";
import { networkPolicies } from "../../api/rows/networking.ts";
import type { Namespace, NetworkPolicy, Pod } from "../../api/types.ts";
import type { Client } from "../../client/client.ts";
import { type Clock, sleep } from "../../machine/clock.ts";
import type { Change, Informer } from "../../client/informer.ts";
import { InformerSet, resourceName } from "../../client/informer_set.ts";
import type { Log } from "../../machine/log.ts";
import { type RunNft, TableWatch } from "../../machine/nft.ts";
import { SyncLoop } from "../../runtime/sync_loop.ts";
import { PeriodicTasks } from "../../runtime/periodic_tasks.ts";
import { planPolicies } from "./plan_policies.ts";
import { KeyNames, renderPolicies, TABLE } from "./render_policies.ts";
import { formatChanges, formatTable, type NftTable } from "./table.ts";

export interface NetworkPolicyOptions {
  readonly client: Client;
  readonly clock: Clock;
  readonly nodeName: string;
  readonly nft: RunNft;
  readonly log: Log;
  /** Checks that the runtime has a sandbox of a pod. Default: pods end with their objects. */
  readonly hasSandbox?: (podUid: string) => Promise<boolean>;
}

/** A pod that has a sandbox but no container yet. */
export interface NewPod {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly addresses: readonly string[];
}

export interface RunningNetworkPolicy {
  /** Resolves once the pod's rules are in. Errors: rejects if that takes too long. */
  admit(pod: NewPod): Promise<void>;
  /** Resolves when the rules follow all that was seen by now. */
  whenSynced(): Promise<void>;
  /** The rules remain, since pods keep running. */
  stop(): Promise<void>;
}

const RETRY_MILLIS = 1_000;
const ADMIT_MILLIS = 10_000;
/** Interval of checks for rules that another program removed. */
const CHECK_MILLIS = 5_000;

/** Starts; resolves once the rules are in the kernel for the first time. */
export async function runNetworkPolicy(
  options: NetworkPolicyOptions,
): Promise<RunningNetworkPolicy> {
  const enforcer = new Enforcer(options);
  await enforcer.start();
  return enforcer;
}

class Enforcer implements RunningNetworkPolicy {
  readonly #options: NetworkPolicyOptions;
  readonly #informers: InformerSet;
  readonly #pods: Informer<Pod>;
  readonly #namespaces: Informer<Namespace>;
  readonly #policies: Informer<NetworkPolicy>;
  readonly #names = new KeyNames();
  /** Of pods that were admitted here, by uid: an address may have had another pod before. */
  readonly #admitted = new Map<string, readonly string[]>();
  /** Deleted pods of this node by uid: after a forced deletion, they run for their grace period. */
  readonly #deleted = new Map<string, Pod>();
  /** The kernel's rules; null if unknown. */
  #table: NftTable | null = null;
  readonly #watch: TableWatch;
  readonly #loop: SyncLoop;
  readonly #tasks: PeriodicTasks;
  #isStopped = false;

  constructor(options: NetworkPolicyOptions) {
    this.#options = options;
    const { client, clock, log, nft } = options;
    this.#watch = new TableWatch(nft);
    this.#tasks = new PeriodicTasks({
      clock,
      warn: (message, reason) => log("warn", message, { reason }),
    });
    this.#loop = new SyncLoop({
      component: "network-policy",
      clock,
      sync: () => this.#sync(),
      warn: (reason) => {
        log("error", "failed to change the rules of network policies; trying again", { reason });
      },
      retryMillis: RETRY_MILLIS,
    });
    this.#informers = new InformerSet({
      client,
      clock,
      onFailure: (resource, { message }) =>
        log("warn", `network policies: can't follow ${resourceName(resource)}`, {
          reason: message,
        }),
    });
    this.#pods = this.#informers.of(pods);
    this.#namespaces = this.#informers.of(namespaces);
    this.#policies = this.#informers.of(networkPolicies);
  }

  async start(): Promise<void> {
    this.#informers.start();
    await this.#informers.whenSynced();
    const changed = () => this.#loop.changed();
    this.#pods.addHandler((changes) => {
      for (const { object, type } of changes) {
        if (type === "delete") this.#onDeleted(object);
      }
      if (changes.some(matters)) changed();
    });
    this.#namespaces.addHandler((changes) => {
      if (changes.some(matters)) changed();
    });
    this.#policies.addHandler(changed);
    changed();
    await this.whenSynced();
    this.#tasks.repeat(
      "network policies may not have been in force for some seconds",
      CHECK_MILLIS,
      () => this.#restoreRules(),
    );
    this.#tasks.repeat(
      "network policies: failed to check whether a deleted pod still runs",
      CHECK_MILLIS,
      () => this.#forgetStopped(),
    );
  }

  #onDeleted(pod: Pod): void {
    const { hasSandbox, nodeName } = this.#options;
    const { uid = "" } = pod.metadata;
    if (hasSandbox !== undefined && pod.spec?.nodeName === nodeName) this.#deleted.set(uid, pod);
    else this.#admitted.delete(uid);
  }

  async #forgetStopped(): Promise<void> {
    for (const uid of [...this.#deleted.keys()]) {
      if (await this.#options.hasSandbox?.(uid)) continue;
      this.#deleted.delete(uid);
      this.#admitted.delete(uid);
      this.#loop.changed();
    }
  }

  /** Errors: after restoring rules that another program removed, rejects with their description. */
  async #restoreRules(): Promise<void> {
    // A sync that runs or waits for its next attempt reports its own failure.
    if (!this.#loop.isSynced) return;
    const [lost] = await this.#watch.lost();
    if (lost === undefined || this.#isStopped) return;
    this.#table = null;
    this.#loop.changed();
    await this.whenSynced();
    if (this.#loop.isSynced) {
      throw new Error(`another program removed table ${lost}; it is restored`);
    }
  }

  async admit({ addresses, name, namespace, uid }: NewPod): Promise<void> {
    if (addresses.length === 0) return;
    const { clock } = this.#options;
    const deadline = clock.nowMillis() + ADMIT_MILLIS;
    // The runtime has taken these addresses from their earlier pods.
    for (const [other, own] of this.#admitted) {
      if (this.#deleted.has(other) && own.some((one) => addresses.includes(one))) {
        this.#deleted.delete(other);
        this.#admitted.delete(other);
      }
    }
    this.#admitted.set(uid, addresses);
    this.#loop.changed();
    const isKnown = () => this.#pods.lister.get({ namespace, name })?.metadata.uid === uid;
    for (;;) {
      await this.#loop.whenSynced();
      if (isKnown() && this.#loop.isSynced) return;
      if (this.#isStopped || clock.nowMillis() >= deadline) {
        this.#admitted.delete(uid);
        const reason = this.#loop.failure ?? "the API server has not reported the pod";
        throw new Error(`the pod's network policies are not in force: ${reason}`);
      }
      await sleep(clock, 10);
    }
  }

  whenSynced(): Promise<void> {
    return this.#loop.whenSynced();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#tasks.stop();
    this.#informers.stop();
    await this.#loop.stop();
  }

  /** Errors: rejects if `nft` failed. Another program can have changed the table: it is replaced. */
  async #sync(): Promise<void> {
    const listed = this.#pods.lister.list();
    const next = renderPolicies(
      planPolicies({
        policies: this.#policies.lister.list(),
        namespaces: this.#namespaces.lister.list(),
        pods: this.#deleted.size === 0 ? listed : [...listed, ...this.#deleted.values()],
        nodeName: this.#options.nodeName,
        admitted: this.#admitted,
      }),
      this.#names,
    );
    const current = this.#table;
    this.#table = null;
    const commands = current === null
      ? formatTable(TABLE, next)
      : formatChanges(TABLE, current, next);
    if (commands !== "") await this.#options.nft(commands);
    if (current === null) await this.#watch.expect([TABLE]);
    this.#table = next;
  }
}

/** Most updates of pods and namespaces do not affect policies. */
function matters({ object, old }: Change<KubeObject>): boolean {
  if (old === undefined) return true;
  const { metadata, status } = object;
  return status?.phase !== old.status?.phase || metadata.uid !== old.metadata.uid ||
    !equalJson(metadata.labels, old.metadata.labels) ||
    !equalJson(status?.podIPs, old.status?.podIPs);
}
