/**
 * Jobs that the scheduler has rejected, kept outside of its queue so that a long queue is cheap.
 * Equal jobs share a lane. When pods leave, only their rows are filtered, once per lane, and only
 * the first job of a lane is tried again. The order is by priority, then by arrival.
 */
import { type Filtering, filterRows, prepareFilters } from "../decide/decide.ts";
import { CUSTOM_POLICY } from "../plugins/custom_policy.ts";
import { GANG_SCHEDULING } from "../plugins/gang_scheduling.ts";
import { FEASIBLE, UNRESOLVABLE, verdictOrdinal } from "../plugins/plugin.ts";
import type { Profile } from "../plugins/profile.ts";
import type { NodeTable } from "../rows/node_table.ts";
import type { PodRow, PodSpecRow } from "../rows/pod_row.ts";
import { isBefore, Lane, LaneItem } from "./lane.ts";
import { groupByTemplate, keyOf } from "./parts.ts";

/** @returns the plugins that rejected the pods; null = they have started */
export type Attempt = (pods: readonly PodRow[]) => ReadonlySet<string> | null;

class WaitingJob extends LaneItem {
  readonly pods: readonly PodRow[];

  constructor(id: number, pods: readonly PodRow[]) {
    super(id);
    this.pods = pods;
    this.rank = -pods[0].template.spec.priority;
  }
}

class EqualJobs extends Lane<WaitingJob> {
  key = "";
  /** For each template, the filters that depend on one row alone. */
  filterings: readonly Filtering[] = [];
  /** The generation of the nodes that `filterings` is for. */
  structure = -1;
  /** Amounts that a row needs for any of its pods, for a check that is faster than the filters. */
  cpuMilli = 0;
  gpuMilli = 0;
  rejectedBy: ReadonlySet<string> = new Set();
  /** True if any change might help, not only room on a node; null = not known yet. */
  isRestless: boolean | null = null;
  /** The values of the backlog's counters at the last rejection. */
  nodeChanges = 0;
  changes = 0;
  releases = 0;
}

export class Backlog {
  readonly #table: NodeTable;
  readonly #profile: Profile;
  readonly #lanes = new Map<string, EqualJobs>();
  readonly #all: EqualJobs[] = [];
  /** Jobs that have not been tried, the first last. */
  #fresh: WaitingJob[] = [];
  /** Rows that pods have left since the end of the last `schedule`. */
  readonly #released: number[] = [];
  /** Jobs with a lower rank might evict a pod. */
  #evictsBelow = -Infinity;
  #verdicts = new Uint32Array(0);
  readonly #range = { from: 0, to: 0 };
  #nextId = 0;
  #nodeChanges = 0;
  #changes = 0;
  #releases = 0;
  #hasRestless = false;
  /** True after a change that might help any lane. */
  #isStale = false;

  constructor(table: NodeTable, profile: Profile) {
    this.#table = table;
    this.#profile = profile;
  }

  /** @param pods a pod, or all pods of a gang */
  add(pods: readonly PodRow[]): void {
    this.#fresh.push(new WaitingJob(this.#nextId++, pods));
  }

  /** A pod has left a node. */
  release(nodeName: string): void {
    const row = this.#table.rowOf(nodeName);
    if (row >= 0 && this.#released.at(-1) !== row) this.#released.push(row);
    this.#releases++;
    this.#changes++;
    this.#isStale = true;
  }

  nodeChanged(): void {
    this.#nodeChanges++;
    this.#isStale = true;
  }

  /** The first job of each lane. */
  *heads(): Iterable<readonly PodRow[]> {
    for (const { head } of this.#lanes.values()) yield head!.pods;
  }

  /** Tries each job that might fit, in order. `attempt` can call `release` and `add`. */
  schedule(attempt: Attempt): void {
    let open: EqualJobs[] = [];
    let sorted = 1;
    for (;;) {
      if (this.#fresh.length > sorted) this.#fresh.sort((a, b) => isBefore(a, b) ? 1 : -1);
      if (this.#isStale) open = this.#openAmong(this.#all);
      else if (open.length > 0) open = this.#openAmong(open);
      this.#isStale = false;
      const from = this.#firstFitting(open, this.#fresh.at(-1));
      const job = from?.head ?? this.#fresh.at(-1);
      if (job === undefined) break;
      if (from === undefined) this.#fresh.pop();
      sorted = Math.max(1, this.#fresh.length);
      this.#try(job, from, attempt);
    }
    this.#released.length = 0;
  }

  /** @returns the lanes that the amounts of the released rows don't rule out */
  #openAmong(lanes: readonly EqualJobs[]): EqualJobs[] {
    const open: EqualJobs[] = [];
    if (lanes.length === 0) return open;
    const table = this.#table;
    const { cpuAllocatable, cpuRequested, gpus, structureGeneration } = table;
    const { preemption, groupPreemption } = this.#profile;
    const evictsBelow = this.#evictsBelow = preemption || groupPreemption
      ? -table.lowestPriority
      : -Infinity;
    let cpuMilli = 0;
    let gpuMilli = 0;
    for (let i = 0; i < this.#released.length; i++) {
      const row = this.#released[i];
      cpuMilli = Math.max(cpuMilli, cpuAllocatable[row] - cpuRequested[row]);
      if (gpus.width > 0) gpuMilli = Math.max(gpuMilli, gpus.freeMilli[row]);
    }
    for (let i = 0; i < lanes.length; i++) {
      const lane = lanes[i];
      if (lane.head === null) continue;
      const isKnown = lane.isRestless === false && lane.structure === structureGeneration;
      if (lane.nodeChanges !== this.#nodeChanges) open.push(lane);
      else if (!isKnown && this.#isRestless(lane)) {
        if (lane.changes !== this.#changes) open.push(lane);
      } else if (lane.releases !== this.#releases) {
        const hasRoom = lane.cpuMilli <= cpuMilli && lane.gpuMilli <= gpuMilli;
        if (hasRoom || lane.head.rank < evictsBelow) open.push(lane);
      }
    }
    return open;
  }

  /** Removes the lanes before it from `open`. @returns the first lane that precedes a job and might fit */
  #firstFitting(open: EqualJobs[], job: WaitingJob | undefined): EqualJobs | undefined {
    while (open.length > 0) {
      let first = 0;
      for (let at = 1; at < open.length; at++) {
        if (isBefore(open[at].head!, open[first].head!)) first = at;
      }
      const lane = open[first];
      if (job !== undefined && isBefore(job, lane.head!)) break;
      if (this.#mightFit(lane)) return lane;
      open[first] = open[open.length - 1];
      open.pop();
    }
    return undefined;
  }

  #try(job: WaitingJob, from: EqualJobs | undefined, attempt: Attempt): void {
    // An equal job has been rejected, and nothing has helped it since. With random ties the
    // attempt is made anyway, because each decision advances the seed.
    if (from === undefined && this.#lanes.size > 0 && this.#profile.ties === "first") {
      const equal = this.#lanes.get(keyOf(job.pods));
      if (equal !== undefined) return equal.add(job);
    }
    const rejectedBy = attempt(job.pods);
    if (rejectedBy === null) {
      this.#changes++;
      this.#isStale ||= this.#hasRestless;
      from?.remove(job);
      if (from?.head !== null) return;
      this.#lanes.delete(from.key);
      this.#all.splice(this.#all.indexOf(from), 1);
      return;
    }
    const lane = from ?? this.#park(job);
    lane.rejectedBy = rejectedBy;
    lane.isRestless = null;
    this.#hasRestless ||= this.#isRestless(lane);
    lane.nodeChanges = this.#nodeChanges;
    lane.changes = this.#changes;
    lane.releases = this.#releases;
  }

  #park(job: WaitingJob): EqualJobs {
    const key = keyOf(job.pods);
    let lane = this.#lanes.get(key);
    if (lane === undefined) {
      this.#lanes.set(key, lane = new EqualJobs());
      this.#all.push(lane);
    }
    lane.key = key;
    lane.add(job);
    return lane;
  }

  #mightFit(lane: EqualJobs): boolean {
    if (lane.nodeChanges !== this.#nodeChanges || lane.isRestless) return true;
    const priority = -lane.head!.rank;
    const mayEvict = lane.head!.rank < this.#evictsBelow;
    const range = this.#range;
    for (const row of this.#released) {
      range.from = row;
      range.to = row + 1;
      for (const filtering of lane.filterings) {
        filterRows(this.#table, filtering, this.#verdicts, range);
        const verdict = this.#verdicts[row];
        if (verdict === FEASIBLE) return this.#hasSlots(lane);
        if (mayEvict && (verdict & UNRESOLVABLE) === 0 && this.#hasVictim(row, priority)) {
          return true;
        }
      }
    }
    return false;
  }

  /** False if the amounts of all rows rule out a gang, which saves placing most of its pods. */
  #hasSlots({ head, cpuMilli, gpuMilli }: EqualJobs): boolean {
    let missing = head!.pods.length;
    // Each attempt advances the seed, on which random ties and the choice of victims depend.
    const { ties, preemption, groupPreemption } = this.#profile;
    if (missing === 1 || ties !== "first" || preemption || groupPreemption) return true;
    const { rows, cpuAllocatable, cpuRequested, gpus } = this.#table;
    for (let row = 0; row < rows && missing > 0; row++) {
      if (gpuMilli > 0 && gpus.freeMilli[row] < gpuMilli) continue;
      const freeCpuMilli = cpuAllocatable[row] - cpuRequested[row];
      if (cpuMilli > 0 && freeCpuMilli < cpuMilli) continue;
      missing -= Math.min(
        cpuMilli > 0 ? Math.floor(freeCpuMilli / cpuMilli) : missing,
        gpuMilli > 0 ? Math.floor(gpus.freeMilli[row] / gpuMilli) : missing,
      );
    }
    return missing <= 0;
  }

  #hasVictim(row: number, priority: number): boolean {
    return this.#table.podsAt(row).some(({ template }) => template.spec.priority < priority);
  }

  /** Also brings the lane's filters up to date. */
  #isRestless(lane: EqualJobs): boolean {
    if (lane.structure !== this.#table.structureGeneration) this.#prepare(lane);
    return lane.isRestless ??= this.#dependsOnMore(lane);
  }

  #dependsOnMore({ rejectedBy, filterings }: EqualJobs): boolean {
    const isLocal = (name: string) =>
      filterings.some(({ filters }) =>
        filters.some(({ mark }) => this.#profile.filters[verdictOrdinal(mark) - 1].name === name)
      );
    for (const name of rejectedBy) {
      // A custom filter can accept a node because a pod was added to it.
      if (name === CUSTOM_POLICY || (name !== GANG_SCHEDULING && !isLocal(name))) return true;
    }
    return false;
  }

  #prepare(lane: EqualJobs): void {
    const table = this.#table;
    if (this.#verdicts.length < table.rows) this.#verdicts = new Uint32Array(table.capacity);
    const pods = groupByTemplate(lane.head!.pods).map(([pod]) => pod);
    const leastOf = (filter: string, amountOf: (spec: PodSpecRow) => number) =>
      this.#profile.filters.some(({ name }) => name === filter)
        ? Math.min(...pods.map(({ template }) => amountOf(template.spec)))
        : 0;
    lane.cpuMilli = leastOf("NodeResourcesFit", ({ requests }) => requests.cpuMilli);
    lane.gpuMilli = leastOf("GpuShare", ({ gpu }) => gpu === undefined ? 0 : gpu.count * gpu.milli);
    lane.filterings = pods.map((pod) => {
      const cycle = { table, pod, spec: pod.template.spec, verdicts: this.#verdicts };
      const filtering = prepareFilters(this.#profile, cycle);
      return { ...filtering, filters: filtering.filters.filter(({ run }) => run.local) };
    });
    lane.structure = table.structureGeneration;
    lane.isRestless = null;
  }
}
