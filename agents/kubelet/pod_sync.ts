/**
 * The pods of one machine: observes them in the API and in the runtime, plans each pod, performs the
 * plan, and reports the status.
 */
import { isServerPod } from "../api/kinds/pod/server_pods.ts";
import type { KubeObject } from "../api/meta.ts";
import { pods } from "../api/resources.ts";
import type { Pod } from "../api/types.ts";
import { Informer } from "../client/informer.ts";
import { objectKey } from "../client/lister.ts";
import { WorkQueue } from "../runtime/work_queue.ts";
import { runWorkers } from "../runtime/workers.ts";
import { admit } from "./admission/admission.ts";
import type { CompleteConfig } from "./config.ts";
import { PodCredentials } from "./credentials/pod_credentials.ts";
import { KeyedQueue } from "./keyed_queue.ts";
import { allocatedPod, endsSooner, hasSameFields, type KnownPod, syncKindOf } from "./known_pod.ts";
import { Leftovers } from "./leftovers.ts";
import { rotateRunningLogs } from "./logs/log_rotation.ts";
import { withLostRuns } from "./lost_runs.ts";
import { perform, removeFiles, removeLogs } from "./perform.ts";
import { type PerformContext, podIPsOf, recordContainer } from "./perform_context.ts";
import { PerformContexts } from "./build_context.ts";
import { hasStopped, planPod } from "./plan_pod.ts";
import { PodApi } from "./pod_api.ts";
import {
  containersOf,
  hasMountedVolumes,
  isTerminal,
  newPodMemory,
  type Observed,
  type PodEnding,
} from "./pod_state.ts";
import type { PodSyncParts } from "./pod_sync_parts.ts";
import type { WatchedPod } from "./pressure/pressure_watch.ts";
import { Prober } from "./probes/prober.ts";
import { PodReferences } from "./references/pod_references.ts";
import { Renewals } from "./references/renewals.ts";
import { allocate } from "./resize/allocate.ts";
import { afterEarlierResizes } from "./resize/deferred.ts";
import { NO_RUNTIME_STATE, RuntimeView } from "./runtime_view.ts";
import type { PodContainer } from "./serve/server.ts";
import { StatusReporter } from "./status/status_reporter.ts";
import { TerminationMessages } from "./status/termination_messages.ts";
import { tryEach } from "./try_each.ts";
import { VolumeRefresher } from "./volumes/refresher.ts";
import { ServiceAccountTokens } from "./volumes/service_account_tokens.ts";
import { logPlan, logsPlans } from "../runtime/plan_log.ts";
import { describeAction } from "./describe_action.ts";

const RETRY_MILLIS = 1_000;
/** Delay between a container's end and the next read, so that several ends share one. */
const ENDED_MILLIS = 100;

export class PodSync {
  readonly #config: CompleteConfig;
  readonly #parts: PodSyncParts;
  readonly #api: PodApi;
  readonly #pods: Informer<Pod>;
  /** By uid, as all maps here. */
  readonly #known = new Map<string, KnownPod>();
  /** Of deleted pods: containerd fails if it has to remove a sandbox a second time. */
  readonly #removing = new Set<string>();
  /** Uids of pods to sync; each is synced by one worker at a time. */
  readonly #queue: WorkQueue;
  readonly #podTasks = new KeyedQueue();
  readonly #stopWorkers: () => Promise<void>;
  readonly #prober: Prober;
  readonly #references: PodReferences;
  readonly #renewals: Renewals;
  readonly #tokens: ServiceAccountTokens;
  readonly #credentials: PodCredentials;
  readonly #volumes: VolumeRefresher;
  readonly #messages: TerminationMessages;
  readonly #reporter: StatusReporter;
  readonly #contexts: PerformContexts;
  readonly #view: RuntimeView;
  readonly #leftovers: Leftovers;
  #isStopped = false;

  constructor(config: CompleteConfig, parts: PodSyncParts) {
    this.#config = config;
    this.#parts = parts;
    const { client, clock, identity, logRoot, root, runtime } = config;
    const onChange = (uid: string) => this.#onSourceChange(uid);
    this.#references = new PodReferences({ client, clock, onChange });
    this.#renewals = new Renewals({ onChange, onFailure: this.#onVolumeFailure });
    this.#api = new PodApi(client, config.apiServer, this.#references);
    this.#queue = new WorkQueue({ clock });
    this.#pods = new Informer({
      client,
      resource: pods,
      clock,
      fieldSelector: `spec.nodeName=${identity.name}`,
    });
    this.#view = new RuntimeView({
      runtime,
      clock,
      onChange: (uid) => this.#queue.add(uid),
      onEnded: () => this.#relistSoon(),
    });
    this.#prober = new Prober(clock, runtime);
    this.#tokens = new ServiceAccountTokens(client, clock);
    this.#credentials = new PodCredentials({
      client,
      clock,
      events: parts.events,
      nodeName: identity.name,
      nodeUid: () => parts.node().metadata.uid,
      onChange,
    });
    this.#volumes = new VolumeRefresher({ clock, onDue: (uid) => this.#queue.add(uid) });
    this.#messages = new TerminationMessages(root, logRoot);
    this.#reporter = new StatusReporter(config, parts, this.#api, this.#retry);
    this.#contexts = new PerformContexts(config, parts, {
      api: this.#api,
      tokens: this.#tokens,
      renewals: this.#renewals,
      credentials: this.#credentials,
    });
    this.#leftovers = new Leftovers({
      ...parts,
      root,
      cgroups: config.cgroups,
      podTasks: this.#podTasks,
      pods: this.all,
      isOver: (pod) => this.isOver(pod),
      isRunning: (uid) => this.#view.of(uid) !== NO_RUNTIME_STATE || this.#view.isUnreadable(uid),
      removeFiles: (pod) => removeFiles(pod, this.#performContext(pod)),
      removeLogs: (uid) => removeLogs(logRoot, uid),
    });
    this.#stopWorkers = runWorkers({
      component: "kubelet",
      queue: this.#queue,
      workers: Infinity,
      work: (uid) => this.#podTasks.run(uid, () => this.#work(uid)),
    });
  }

  /** The pods of this node as they were last seen. Bound, because other parts pass it on. */
  readonly all = (): readonly Pod[] => Array.from(this.#known.values(), ({ pod }) => pod);

  async start(): Promise<void> {
    await this.#relist();
    this.#pods.addHandler((changes) => {
      for (const { type, object } of changes) this.#onPod(object, type === "delete");
    });
    this.#pods.start();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#prober.keepOnly(new Set());
    this.#view.stop();
    this.#volumes.stop();
    this.#pods.stop();
    for (const { interrupt } of this.#known.values()) interrupt.abort();
    await this.#stopWorkers();
    this.#reporter.stop();
    this.#renewals.stop();
    this.#references.stop();
    this.#credentials.stop();
  }

  /** The watch of this node's pods. */
  get informer(): Informer<Pod> {
    return this.#pods;
  }

  get hasSynced(): boolean {
    return this.#pods.hasSynced;
  }

  observe(pod: Pod): Observed {
    const uid = String(pod.metadata.uid);
    const known = this.#known.get(uid);
    return known === undefined ? this.#view.of(uid) : this.#withLost(known, this.#view.of(uid));
  }

  #withLost({ memory, pod }: KnownPod, observed: Observed): Observed {
    return withLostRuns(pod, observed, memory, this.#config.clock.nowMillis());
  }

  probeMetrics(): ReturnType<Prober["metrics"]> {
    return this.#prober.metrics();
  }

  /** Reads the runtime's containers if one may have ended. */
  async relistIfDue(): Promise<void> {
    if (this.#view.isDue) await this.#relist();
  }

  async removeLeftovers(): Promise<void> {
    if (this.#pods.hasSynced) await this.#leftovers.remove();
  }

  /** True if no container of it runs, and the API has its final status. */
  isOver({ metadata, status }: Pod): boolean {
    const uid = String(metadata.uid);
    const { containers, sandboxes } = this.#view.of(uid);
    return isTerminal(status?.phase) && containers.every((one) => one.state !== "running") &&
      sandboxes.every((one) => !one.ready) && !this.#view.isUnreadable(uid);
  }

  running(): WatchedPod[] {
    return Array.from(this.#known, ([uid, { memory, pod }]) => ({
      pod,
      containers: this.#view.of(uid).containers,
      isEnding: memory.eviction !== null || pod.metadata.deletionTimestamp !== undefined,
    })).filter(({ containers }) => containers.some((one) => one.state === "running"));
  }

  evict({ metadata }: Pod, ending: PodEnding): void {
    const uid = String(metadata.uid);
    const known = this.#known.get(uid);
    if (known === undefined || known.memory.eviction !== null) return;
    known.memory.eviction = ending;
    if (ending.signal !== undefined) this.#parts.metrics.evicted(ending.signal);
    known.interrupt.abort();
    this.#queue.add(uid);
  }

  containers(): Map<string, PodContainer> {
    const found = new Map<string, PodContainer>();
    for (const [uid, { pod }] of this.#known) {
      for (const container of this.#view.of(uid).containers) {
        found.set(container.id, { pod, container });
      }
    }
    return found;
  }

  /** Errors: rejects if a log can't be rotated, after the others have been. */
  rotateLogs(): Promise<void> {
    return rotateRunningLogs([...this.containers().values()], this.#config);
  }

  /** Reads the runtime's whole state; pods whose containers have changed are planned again. */
  async #relist(): Promise<void> {
    await this.#parts.metrics.relist(() => this.#view.relist());
    this.#forgetEnded();
    await this.#removeOrphans();
  }

  #relistSoon(): void {
    const look = () => this.#relist();
    this.#parts.tasks.soon("failed to check exited containers", ENDED_MILLIS, look);
  }

  #forgetEnded(): void {
    const containers = [...this.#view.containers()];
    const running = containers.filter((one) => one.state === "running");
    this.#prober.keepOnly(new Set(running.map((one) => one.id)));
    this.#messages.keepOnly(new Set(containers.map((one) => one.id)));
  }

  /** This node's sandboxes without a pod in the API: the pod was force-deleted. */
  async #removeOrphans(): Promise<void> {
    if (!this.#pods.hasSynced) return;
    await tryEach(this.#view.pods(), async ([uid, { sandboxes }]) => {
      if (this.#known.has(uid) || this.#removing.has(uid)) return;
      const own = sandboxes.filter(({ isForeign }) => !isForeign);
      if (own.length === 0) return;
      this.#removing.add(uid);
      await this.#removeSandboxes(uid, own).finally(() => this.#removing.delete(uid));
    });
  }

  async #removeSandboxes(uid: string, sandboxes: Observed["sandboxes"]): Promise<void> {
    // To stop a sandbox, CRI-O waits minutes for a container that ignores its stop signal.
    const running = this.#view.of(uid).containers.filter(({ state }) => state === "running");
    await Promise.allSettled(running.map(({ id }) => this.#config.runtime.stopContainer(id, 1)));
    await tryEach(sandboxes, async ({ id }) => {
      await this.#config.runtime.stopSandbox(id);
      await this.#config.runtime.removeSandbox(id);
    });
    await this.#view.look(uid);
  }

  #onPod(pod: Pod, isGone: boolean): void {
    if (isServerPod(pod)) return;
    const uid = String(pod.metadata.uid);
    const known = this.#known.get(uid);
    if (isGone) {
      known?.interrupt.abort();
      this.#known.delete(uid);
      this.#leftovers.add(pod);
      this.#volumes.forget(uid);
      this.#queue.add(uid);
      return;
    }
    if (!isTerminal(pod.status?.phase)) this.#references.follow(pod);
    if (known === undefined) {
      const seenAtMillis = this.#config.clock.nowMillis();
      const interrupt = new AbortController();
      this.#known.set(uid, { pod, memory: newPodMemory(), seenAtMillis, interrupt });
    } else {
      if (!hasSameFields(known.pod, pod)) this.#volumes.changed(uid);
      if (endsSooner(known.pod, pod)) {
        known.memory.endingSinceMillis = null;
        known.interrupt.abort();
      }
      known.pod = pod;
    }
    this.#queue.add(uid);
  }

  /** Updates the pod's volumes, and ends the back-off of containers that wait for them. */
  #onSourceChange(uid: string): void {
    const failures = this.#known.get(uid)?.memory.failures;
    if (failures === undefined) return;
    for (const [key, { isOfVolume }] of failures) if (isOfVolume) failures.delete(key);
    this.#volumes.changed(uid);
    this.#queue.add(uid);
  }

  async #work(uid: string): Promise<void> {
    const known = this.#known.get(uid);
    if (known === undefined) {
      // Only now: a sync that ran during the deletion might have requested more of them.
      this.#tokens.forget(uid);
      this.#references.forget(uid);
      this.#renewals.forget(uid);
      this.#parts.claims.forget(uid);
      this.#credentials.forget(uid);
      if (this.#view.of(uid) !== NO_RUNTIME_STATE) this.#relistSoon();
      return;
    }
    try {
      await this.#parts.metrics.sync(syncKindOf(known), () => this.#sync(uid, known));
    } catch (error) {
      this.#retry(known, error as Error);
    }
    if (this.isOver(known.pod)) this.#references.forget(uid);
  }

  readonly #retry = ({ pod }: KnownPod, error: Error): void => {
    if (this.#isStopped) return;
    this.#parts.warn(`failed to sync pod ${objectKey(pod)}; trying again`, error);
    this.#queue.addAfter(String(pod.metadata.uid), RETRY_MILLIS);
  };

  async #sync(uid: string, known: KnownPod): Promise<void> {
    const { clock } = this.#config;
    // A plan for an incomplete state would start containers twice.
    if (this.#view.isUnreadable(uid)) await this.#view.look(uid);
    known.interrupt = new AbortController();
    const { interrupt: { signal }, memory, pod } = known;
    const observed = this.#withLost(known, await this.#messages.addTo(pod, this.#view.of(uid)));
    if (!memory.isAdmitted) {
      const deps = { config: this.#config, parts: this.#parts, api: this.#api };
      await admit(known, observed, { ...deps, pods: () => [...this.#known.values()] });
    }
    const sized = allocate(pod, memory, {
      others: () => this.#podsBeside(known),
      allocatable: this.#parts.node().status?.allocatable ?? {},
    });
    this.#probe(known, observed);
    if (this.#parts.deviceClaims.isUsedBy(uid)) await this.#releaseIfStopped(uid, known, observed);
    const plan = planPod(sized, observed, memory, clock.nowMillis());
    if (logsPlans()) {
      logPlan(this.#config.log, "kubelet", objectKey(pod), plan.actions.map(describeAction));
    }
    if (plan.actions.length === 0) await this.#reporter.reportBefore(known, observed, plan);
    const isStopping = plan.actions.some(({ kind }) => kind === "stopSandbox");
    if (hasMountedVolumes(observed) && !isStopping) await this.#refresh(pod);
    if (plan.actions.length > 0) {
      const context = { ...this.#performContext(pod), signal };
      const work = { pod: sized, observed, memory };
      // Even if the API server can't be reached: completed actions must not be repeated.
      await this.#reporter.reportDuring(
        known,
        observed,
        plan,
        () => perform(plan.actions, work, context),
      )
        .finally(() => this.#view.look(uid));
      this.#forgetEnded();
      this.#queue.add(uid);
    } else if (plan.wakeAtMillis !== null) {
      // Never synchronously: overdue pods must not delay the others.
      this.#queue.addAfter(uid, Math.max(1, plan.wakeAtMillis - clock.nowMillis()));
    }
  }

  /** Precedes the pod's final status and its deletion, after which other pods get its devices. */
  async #releaseIfStopped(
    uid: string,
    { memory, pod }: KnownPod,
    observed: Observed,
  ): Promise<void> {
    const { clock, runtime } = this.#config;
    if (!hasStopped(pod, observed, memory, clock.nowMillis())) return;
    for (const { id, ready } of observed.sandboxes) if (ready) await runtime.stopSandbox(id);
    await this.#parts.deviceClaims.release(uid);
  }

  /** The other pods that can run here, with their allocated resources. */
  #podsBeside(own: KnownPod): Pod[] {
    const others = [...this.#known.values()].filter((one) =>
      one !== own && !isTerminal(one.pod.status?.phase)
    )
      .map((one) => ({
        allocated: allocatedPod(one),
        deferred: one.memory.pendingResize ? one.pod : undefined,
      }));
    const allocatable = this.#parts.node().status?.allocatable ?? {};
    return afterEarlierResizes(
      { allocated: allocatedPod(own), deferred: own.pod },
      others,
      allocatable,
    );
  }

  #probe(known: KnownPod, observed: Observed): void {
    const podIP = podIPsOf(known.pod, observed, this.#config.facts.addresses)[0] ?? "";
    for (const { name, spec } of containersOf(known.pod)) {
      const container = observed.containers.find((one) =>
        one.name === name && one.state === "running"
      );
      if (container === undefined) continue;
      const { memory, pod } = known;
      this.#prober.start({
        pod,
        spec,
        container,
        memory,
        podIP,
        isEnding: () => known.pod.metadata.deletionTimestamp !== undefined,
        onChange: () => {
          this.#queue.add(container.podUid);
          if (known.pod.metadata.deletionTimestamp !== undefined) this.#reportEnding(known);
        },
        onTrouble: (reason, message) =>
          recordContainer(this.#parts.events, pod, name, { type: "Warning", reason, message }),
      });
    }
  }

  /** Containers keep the current contents if new ones can't be read. */
  async #refresh(pod: Pod): Promise<void> {
    await this.#volumes.refresh(pod, this.#performContext(pod))
      .catch((error) => this.#onVolumeFailure(pod, error));
  }

  readonly #onVolumeFailure = (about: KubeObject, { message }: Error): void =>
    this.#parts.events.record({ about, type: "Warning", reason: "FailedMount", message });

  /**
   * Stopping a pod takes as long as its containers, up to minutes; their readiness has to be
   * updated in the meantime.
   */
  #reportEnding(known: KnownPod): void {
    const uid = String(known.pod.metadata.uid);
    if (this.#isStopped || this.#known.get(uid) !== known) return;
    this.#reporter.report(known, this.observe(known.pod)).catch((error: Error) => {
      this.#parts.warn(`failed to report pod ${objectKey(known.pod)}; trying again`, error);
      this.#config.clock.after(RETRY_MILLIS, () => this.#reportEnding(known));
    });
  }

  #performContext(pod: Pod): PerformContext {
    return this.#contexts.of(pod, this.#view.of(String(pod.metadata.uid)));
  }
}
