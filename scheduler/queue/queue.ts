/**
 * Pods waiting for a node: active, backing off, unschedulable until something changes, gated. A pod
 * is tried again after an event that the hints of its rejecting plugins find helpful, or after five
 * minutes. `tick` sets the time.
 *
 * No event can arrive during the decision for a single pod, so none is kept for it.
 * Source: the scheduling queue of Kubernetes v1.37, feature gates at their defaults.
 */

import type { ClusterEvent } from "../rows/cluster_event.ts";
import { eventLabel, podEvents } from "../rows/cluster_event.ts";
import type { NodeTable } from "../rows/node_table.ts";
import { GANG_SCHEDULING } from "../plugins/gang_scheduling.ts";
import { goesFirst } from "../plugins/priority_sort.ts";
import type { PodRow } from "../rows/pod_row.ts";
import type { Profile } from "../plugins/profile.ts";
import { countEntities, countRejections, QueueCounts } from "./queue_counts.ts";
import type { QueuedGroups, RejectionCount } from "./queue_counts.ts";
import { KeyedHeap } from "../rows/heap.ts";
import { type Alike, alikeOf, FIT, ParkedPods } from "./parked_pods.ts";
import type { QueuedPod } from "./queued_pod.ts";
import { RoomHint } from "./room_hint.ts";

/** Backoffs end at window boundaries, so that pods of one window are popped by priority. */
const WINDOW_MS = 1000;

/** Reasons other than cluster events for which a pod enters a queue. */
const ARRIVALS = {
  added: "UnschedulablePodAdd",
  failed: "ScheduleAttemptFailure",
  backoffOver: "BackoffComplete",
  backoffSkipped: "PopFromBackoffQ",
  patienceOver: "UnschedulableTimeout",
  released: "ForceActivate",
} as const;

export interface QueueConfig {
  /** First backoff. Default 1000 ms, as podInitialBackoffSeconds. */
  readonly firstBackoffMs?: number;
  /** Longest backoff; 0 = none. Default 10000 ms, as podMaxBackoffSeconds. */
  readonly longestBackoffMs?: number;
  /** After this long without a helpful event a pod is tried anyway. Default 5 minutes. */
  readonly patienceMs?: number;
  /**
   * True = pods of one priority are tried in the order of their arrival, and back off only after
   * errors, so that no later pod gets freed room first. Default false, as upstream.
   */
  readonly isByArrival?: boolean;
}

const NOTHING: ReadonlySet<string> = new Set();

type Place = "active" | "backoff" | "unschedulable";

/** How many pods wait where. */
export interface QueueSizes {
  readonly active: number;
  readonly backoff: number;
  readonly unschedulable: number;
  readonly gated: number;
}

/** @internal */
export class SchedulingQueue {
  readonly #firstBackoffMs: number;
  readonly #longestBackoffMs: number;
  readonly #patienceMs: number;
  readonly #isByArrival: boolean;
  readonly #table: NodeTable;
  readonly #room: RoomHint;
  #sequence = 0;
  readonly #active: KeyedHeap<QueuedPod>;
  readonly #backoff: KeyedHeap<QueuedPod>;
  /** After errors; not popped before their time. */
  readonly #errorBackoff: KeyedHeap<QueuedPod>;
  readonly #parked = new ParkedPods();
  readonly #counts: QueueCounts;
  readonly #groups: QueuedGroups;
  /** Held back by name, regardless of events. */
  readonly #held = new Map<string, QueuedPod>();
  /** The held pods that wait for an event, too, and have not had one. */
  readonly #unhelped = new ParkedPods();

  constructor(
    table: NodeTable,
    config: QueueConfig = {},
    groups: QueuedGroups = { gate: () => "", enters: () => true },
  ) {
    this.#table = table;
    this.#room = new RoomHint(table);
    this.#groups = groups;
    this.#counts = new QueueCounts(groups);
    this.#firstBackoffMs = config.firstBackoffMs ?? 1000;
    this.#longestBackoffMs = config.longestBackoffMs ?? 10_000;
    this.#patienceMs = config.patienceMs ?? 5 * 60_000;
    this.#isByArrival = config.isByArrival ?? false;
    this.#active = new KeyedHeap<QueuedPod>(uidOf, this.#isByArrival ? arrivedFirst : goesFirst);
    const earlier = (a: QueuedPod, b: QueuedPod) => {
      const untilA = this.backoffUntilMs(a);
      const untilB = this.backoffUntilMs(b);
      return untilA === untilB ? goesFirst(a, b) : untilA < untilB;
    };
    this.#backoff = new KeyedHeap<QueuedPod>(uidOf, earlier);
    this.#errorBackoff = new KeyedHeap<QueuedPod>(uidOf, earlier);
  }

  get sizes(): QueueSizes {
    return {
      active: this.#active.size,
      backoff: this.#backoff.size + this.#errorBackoff.size,
      unschedulable: this.#parked.waitingCount,
      gated: this.#parked.gatedCount + this.#held.size,
    };
  }

  /** Total pods added to each queue, by event label. */
  get arrivals(): QueueCounts["arrivals"] {
    return this.#counts.arrivals;
  }

  /** The same for single pods and for groups. */
  get entityArrivals(): QueueCounts["entityArrivals"] {
    return this.#counts.entityArrivals;
  }

  /** @returns how many single pods and how many groups wait where */
  entities(): ReturnType<typeof countEntities> {
    const parked = [...this.#parked.items()];
    return countEntities({
      active: this.#active.items(),
      backoff: [...this.#backoff.items(), ...this.#errorBackoff.items()],
      unschedulable: parked.filter(({ gate }) => gate === ""),
      gated: [...parked.filter(({ gate }) => gate !== ""), ...this.#held.values()],
    });
  }

  /** @returns how many waiting pods each plugin rejected. */
  rejections(): readonly RejectionCount[] {
    return countRejections(this.all());
  }

  /** @returns the waiting pods, in no order */
  all(): QueuedPod[] {
    return [
      ...this.#active.items(),
      ...this.#backoff.items(),
      ...this.#errorBackoff.items(),
      ...this.#parked.items(),
      ...this.#held.values(),
    ];
  }

  /** @returns where a pod waits, undefined when it does not. */
  find(uid: string): { readonly place: Place; readonly entry: QueuedPod } | undefined {
    const active = this.#active.get(uid);
    if (active !== undefined) return { place: "active", entry: active };
    const backoff = this.#backoff.get(uid) ?? this.#errorBackoff.get(uid);
    if (backoff !== undefined) return { place: "backoff", entry: backoff };
    const entry = this.#parked.get(uid) ?? this.#held.get(uid);
    return entry === undefined ? undefined : { place: "unschedulable", entry };
  }

  /** Adds a pod that has not been tried yet. */
  add(pod: PodRow, profile: Profile, nowMs: number): void {
    this.remove(pod.uid);
    const entry = {
      pod,
      profile,
      priority: pod.template.spec.priority,
      sequence: this.#sequence++,
      triableMs: nowMs,
      sinceMs: nowMs,
      attempts: 0,
      unschedulableCount: 0,
      errorCount: 0,
      rejectedBy: NOTHING,
      awaitedRoom: null,
      gate: "",
      gatedBy: "",
      isFlushed: false,
      outOfPatience: false,
    };
    this.#activate(entry, nowMs, ARRIVALS.added);
  }

  /** Updates a waiting pod. @returns false if it is not in the queue. */
  update(pod: PodRow, nowMs: number): boolean {
    const found = this.find(pod.uid);
    if (found === undefined) return false;
    const { place, entry } = found;
    const isSame = pod.template === entry.pod.template && pod.nominatedNode === "";
    const awaitedRoom = isSame ? entry.awaitedRoom : null;
    const updated = { ...entry, pod, priority: pod.template.spec.priority, awaitedRoom };
    if (place === "active") this.#active.add(updated);
    else if (place === "backoff") this.#backoffOf(updated).add(updated);
    else if (this.#held.has(pod.uid)) {
      this.#held.set(pod.uid, updated);
      if (pod.template !== entry.pod.template) this.#unhelped.take(pod.uid);
    } else {
      this.#parked.replace(updated);
      for (const event of podEvents(entry.pod, pod, false)) {
        if (this.#isWorthRetrying(alikeOf(updated), event)) {
          this.#requeue(updated, nowMs, eventLabel(event));
          break;
        }
      }
    }
    return true;
  }

  /** Removes a pod that was deleted or has a node. */
  remove(uid: string): void {
    this.#active.remove(uid);
    this.#backoff.remove(uid);
    this.#errorBackoff.remove(uid);
    this.#parked.take(uid);
    if (this.#held.delete(uid)) this.#unhelped.take(uid);
  }

  /** Holds a waiting pod back until it is released. An event that helps it takes effect then. */
  hold(uid: string, reason: string): void {
    const { place, entry } = this.find(uid)!;
    this.remove(uid);
    this.#held.set(uid, { ...entry, gate: reason });
    if (place === "unschedulable") this.#unhelped.park(entry);
  }

  /** Releases a held pod. @param isUrgent true = it is tried immediately, even without an event */
  release(uid: string, isUrgent: boolean): void {
    const entry = this.#held.get(uid);
    if (entry === undefined) return;
    const isHelped = this.#unhelped.get(uid) === undefined;
    this.remove(uid);
    const free = { ...entry, gate: "" };
    if (isUrgent || isHelped) this.#activate(free, free.sinceMs, ARRIVALS.released);
    else this.#parked.park(free);
  }

  /** Tries a pod that waits for events again after a backoff, as after an error. */
  retry(uid: string, nowMs: number): void {
    this.#unhelped.take(uid);
    const entry = this.#parked.get(uid);
    if (entry?.gate !== "") return;
    // Its attempts end without an error, which resets that count.
    this.failed({ ...entry, errorCount: entry.unschedulableCount - 1 }, NOTHING, nowMs);
  }

  /** @returns the waiting pod, removed for an attempt; undefined if it can't be tried. */
  take(uid: string): QueuedPod | undefined {
    const entry = this.find(uid)?.entry;
    if (entry === undefined || this.#held.has(uid)) return undefined;
    if (this.#gateOf(entry) !== null) return undefined;
    this.remove(uid);
    return { ...entry, gate: "", gatedBy: "", attempts: entry.attempts + 1 };
  }

  /** @returns the next pod, without removing it. */
  peek(): QueuedPod | undefined {
    return this.#active.peek();
  }

  /** @returns the next pod to try; with none active, one that backs off though it need not. */
  pop(): QueuedPod | undefined {
    const entry = this.#active.pop() ?? this.#popBackoff();
    return entry === undefined ? undefined : { ...entry, attempts: entry.attempts + 1 };
  }

  #popBackoff(): QueuedPod | undefined {
    const entry = this.#backoff.pop();
    if (entry !== undefined) {
      this.#counts.arrive("active", ARRIVALS.backoffSkipped, entry.pod.group);
    }
    return entry;
  }

  /**
   * Takes back a popped pod that got no node.
   *
   * @param rejectedBy plugins that rejected it; empty after an error, which is retried by time.
   * @param hold why it is held back from every event until it is released, "" when it is not
   * @param awaitedRoom as of `QueuedPod`
   */
  failed(
    entry: QueuedPod,
    rejectedBy: ReadonlySet<string>,
    nowMs: number,
    hold = "",
    awaitedRoom: QueuedPod["awaitedRoom"] = null,
  ): void {
    const isError = rejectedBy.size === 0;
    const failed: QueuedPod = {
      ...entry,
      sinceMs: nowMs,
      rejectedBy,
      awaitedRoom,
      unschedulableCount: entry.unschedulableCount + (isError ? 0 : 1),
      errorCount: isError ? entry.errorCount + 1 : 0,
      isFlushed: false,
      outOfPatience: false,
    };
    if (isError) this.#requeue(failed, nowMs, ARRIVALS.failed);
    else if (hold === "") this.#park(failed, ARRIVALS.failed);
    else {
      this.#counts.arrive("unschedulable", ARRIVALS.failed, entry.pod.group);
      this.#held.set(entry.pod.uid, { ...failed, gate: hold });
    }
  }

  /** Takes back a pod that was taken out and was not tried to the end. */
  giveBack(entry: QueuedPod, nowMs: number): void {
    this.#activate({ ...entry, attempts: entry.attempts - 1 }, nowMs, ARRIVALS.failed);
  }

  /** Takes back a popped pod whose attempt waits for an extender; metrics don't count this. */
  suspend(entry: QueuedPod): void {
    this.#active.add({ ...entry, attempts: entry.attempts - 1 });
  }

  /** @returns an active pod, removed for an attempt; undefined if it is not active any more */
  resume(uid: string): QueuedPod | undefined {
    const entry = this.#active.get(uid);
    this.#active.remove(uid);
    return entry === undefined ? undefined : { ...entry, attempts: entry.attempts + 1 };
  }

  /** True if any pod waits for events. */
  get hasParked(): boolean {
    return this.#parked.waitingCount + this.#unhelped.waitingCount > 0;
  }

  /** Moves the pods that an event may help. @returns how many moved. */
  notify(event: ClusterEvent, nowMs: number): number {
    const label = eventLabel(event);
    const isDeletion = event.resource === "pod" && event.change === "delete" && event.assigned &&
      event.upToPriority === undefined;
    const changed = isDeletion && this.hasParked ? this.#room.takeChanged() : null;
    let moved = 0;
    for (const alike of this.#waitingFor(event)) {
      if (this.#lacksRoom(alike.first, changed)) {
        this.#awaitRoom(alike, event);
        continue;
      }
      if (!this.#isWorthRetrying(alike, event)) continue;
      for (const uid of [...alike.uids]) {
        this.#requeue(this.#parked.get(uid)!, nowMs, label);
        moved++;
      }
    }
    for (const alike of this.#unhelped.alike()) {
      if (!this.#isWorthRetrying(alike, event)) continue;
      for (const uid of [...alike.uids]) this.#unhelped.take(uid);
    }
    return moved;
  }

  /** @returns groups of parked pods with the same hints for the event, only those it concerns */
  #waitingFor(event: ClusterEvent): readonly Alike[] {
    if (event.resource !== "persistentVolumeClaim") return this.#parked.alike();
    return [...new Set(event.users)].flatMap((uid) => this.#parked.get(uid) ?? [])
      .map((entry) => alikeOf(entry));
  }

  /** Ends backoffs and patience that are over. */
  tick(nowMs: number): void {
    for (const heap of [this.#backoff, this.#errorBackoff]) {
      for (let entry = heap.peek(); entry !== undefined; entry = heap.peek()) {
        if (this.#isBackingOff(entry, nowMs)) break;
        heap.pop();
        this.#counts.arrive("active", ARRIVALS.backoffOver, entry.pod.group);
        this.#active.add(entry);
      }
    }
    for (;;) {
      const oldest = this.#parked.oldest();
      if (oldest === undefined || nowMs - oldest.sinceMs <= this.#patienceMs) break;
      const flushed = { ...oldest, isFlushed: true, outOfPatience: true };
      this.#requeue(flushed, nowMs, ARRIVALS.patienceOver);
    }
  }

  /** @returns when `tick` has something to do next, milliseconds; Infinity = never. */
  nextTickMs(): number {
    let next = Infinity;
    for (const heap of [this.#backoff, this.#errorBackoff]) {
      const first = heap.peek();
      if (first !== undefined) next = Math.min(next, this.backoffUntilMs(first) + WINDOW_MS);
    }
    const oldest = this.#parked.oldest();
    if (oldest !== undefined) next = Math.min(next, oldest.sinceMs + this.#patienceMs + 1);
    return next;
  }

  /** @returns the end of a pod's backoff, milliseconds; 0 = it has not failed. */
  backoffUntilMs({ errorCount, unschedulableCount, sinceMs }: QueuedPod): number {
    const count = errorCount > 0 ? errorCount : unschedulableCount;
    if (count === 0 || this.#longestBackoffMs === 0) return 0;
    if (this.#isByArrival && errorCount === 0) return 0;
    const doubled = this.#firstBackoffMs * 2 ** (count - 1);
    return toWindow(sinceMs + Math.min(doubled, this.#longestBackoffMs));
  }

  #isBackingOff(entry: QueuedPod, nowMs: number): boolean {
    const until = this.backoffUntilMs(entry);
    return until !== 0 && until >= toWindow(nowMs);
  }

  /** @param changed for a deletion, as of `RoomHint.takeChanged` */
  #lacksRoom(entry: QueuedPod, changed: readonly number[] | null): boolean {
    return changed !== null && entry.gatedBy === "" && !this.#room.mayHelp(entry, changed);
  }

  /**
   * A deletion can free a port or disk on a node without room. The skipped attempt would have been
   * rejected for that, so the next deletion has to count.
   */
  #awaitRoom(alike: Alike, event: ClusterEvent): void {
    if (alike.isUnfit || !this.#isWorthRetrying(alike, event)) return;
    const rejectedBy = new Set([...alike.first.rejectedBy, FIT]);
    for (const uid of [...alike.uids]) {
      this.#parked.replace({ ...this.#parked.get(uid)!, rejectedBy });
    }
  }

  #isWorthRetrying({ first: entry, rejectors }: Alike, event: ClusterEvent): boolean {
    const { pod, profile, priority } = entry;
    if (event.resource === "any") return entry.gate === "";
    if (event.resource === "pod" && priority > (event.upToPriority ?? Infinity)) return false;
    const isPlacement = event.resource === "pod" && event.assigned && event.change === "add";
    if (isPlacement && entry.awaitedRoom && entry.gatedBy === "") return false;
    const table = this.#table;
    // An event that does not open the gate helps no pod behind it.
    if (entry.gatedBy !== "") {
      return profile.byName.get(entry.gatedBy)?.hint?.(pod, event, table) === true;
    }
    if (entry.rejectedBy.size === 0) return true;
    return rejectors.some((plugin) => plugin.hint?.(pod, event, table));
  }

  #requeue(entry: QueuedPod, nowMs: number, label: string): void {
    this.#parked.take(entry.pod.uid);
    if (!this.#isBackingOff(entry, nowMs)) return this.#activate(entry, nowMs, label);
    if (this.#holdBack(entry, label)) return;
    this.#counts.arrive("backoff", label, entry.pod.group);
    const free = { ...entry, gate: "", gatedBy: "" };
    this.#backoffOf(free).add(free);
  }

  #backoffOf({ rejectedBy }: QueuedPod): KeyedHeap<QueuedPod> {
    return rejectedBy.size === 0 ? this.#errorBackoff : this.#backoff;
  }

  #activate(entry: QueuedPod, nowMs: number, label: string): void {
    if (this.#holdBack(entry, label)) return;
    this.#counts.arrive("active", label, entry.pod.group);
    const { gatedBy, triableMs } = entry;
    const wasFree = gatedBy === "" && triableMs !== null;
    this.#active.add(
      wasFree ? entry : { ...entry, gate: "", gatedBy: "", triableMs: triableMs ?? nowMs },
    );
  }

  #park(entry: QueuedPod, label: string): void {
    this.#counts.arrive("unschedulable", label, entry.pod.group);
    this.#parked.park(entry);
  }

  /** Parks a pod that a gate holds back. */
  #holdBack(entry: QueuedPod, label: string): boolean {
    const held = this.#gateOf(entry);
    if (held === null) return false;
    const rejectedBy = new Set([...entry.rejectedBy, held.by]);
    const triableMs = entry.attempts === 0 ? null : entry.triableMs;
    this.#park({ ...entry, gate: held.gate, gatedBy: held.by, rejectedBy, triableMs }, label);
    return true;
  }

  #gateOf({ profile, pod }: QueuedPod): { readonly gate: string; readonly by: string } | null {
    for (const plugin of profile.gates) {
      const gate = plugin.gate!(pod.template.spec);
      if (gate !== null) return { gate, by: plugin.name };
    }
    const gate = this.#groups.gate(pod);
    return gate === "" ? null : { gate, by: GANG_SCHEDULING };
  }
}

function arrivedFirst(a: QueuedPod, b: QueuedPod): boolean {
  return a.priority === b.priority ? a.sequence < b.sequence : a.priority > b.priority;
}

function uidOf(entry: QueuedPod): string {
  return entry.pod.uid;
}

function toWindow(timeMs: number): number {
  return Math.floor(timeMs / WINDOW_MS) * WINDOW_MS;
}
