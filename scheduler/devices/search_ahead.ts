/**
 * Searches for a pod's devices before its decision, a few milliseconds at a time. Filters, scores
 * and preemption then read the retained results. Each node is visited once, so the search ends
 * however often the cluster changes.
 *
 * The pod keeps its turn meanwhile, because no preemption would win back the devices that a later
 * pod takes. After a second it is set aside, and its search alternates with other decisions.
 */

import { type Filtering, filterRows, prepareFilters } from "../decide/decide.ts";
import { DYNAMIC_RESOURCES } from "../plugins/dynamic_resources.ts";
import { FEASIBLE } from "../plugins/plugin.ts";
import { readsNoPods } from "../plugins/reads.ts";
import type { SchedulingQueue } from "../queue/queue.ts";
import type { QueuedPod } from "../queue/queued_pod.ts";
import type { NodeTable } from "../rows/node_table.ts";
import type { PodRow } from "../rows/pod_row.ts";
import type { DeviceLedger } from "./ledger.ts";

const SLICE_MS = 4;
const TURN_MS = 1000;
const SEARCHING = "waiting for the search for its devices";

interface Pass {
  readonly pod: PodRow;
  readonly steps: Generator<void>;
  spentMs: number;
}

/** @internal */
export class SearchAhead {
  /** The result of the last call of `pauses`, until the scheduler has acted on it. */
  isPaused = false;
  readonly #table: NodeTable;
  readonly #ledger: DeviceLedger;
  #current: Pass | null = null;
  /** The next to continue is first. */
  readonly #aside: Pass[] = [];
  #verdicts = new Uint32Array(0);

  constructor(table: NodeTable, ledger: DeviceLedger) {
    this.#table = table;
    this.#ledger = ledger;
  }

  get hasPodsAside(): boolean {
    return this.#aside.length > 0;
  }

  /** Searches for one slice. @returns true if the pod's decision has to wait for another call */
  pauses(entry: QueuedPod): boolean {
    const { pod } = entry;
    if (this.#ledger.overtime.clock === null || !this.#ledger.isAskedBy(pod)) {
      return this.isPaused = false;
    }
    const last = this.#current;
    const pass = last?.pod.uid === pod.uid && last.pod.template === pod.template
      ? last
      : { pod, steps: this.#visitRows(entry), spentMs: 0 };
    this.isPaused = !this.#continue(pass);
    this.#current = this.isPaused ? pass : null;
    return this.isPaused;
  }

  /** True if the paused pod has to let others pass. A namespace gets one long turn at a time. */
  get isTurnOver(): boolean {
    const { pod: { template: { spec } }, spentMs } = this.#current!;
    return spentMs >= TURN_MS ||
      this.#aside.some(({ pod }) => pod.template.spec.namespace === spec.namespace);
  }

  /** Holds the paused pod back in the queue, until `continueAside` has finished its search. */
  setAside(queue: SchedulingQueue): void {
    queue.hold(this.#current!.pod.uid, SEARCHING);
    this.#aside.push(this.#current!);
    this.#current = null;
  }

  /** Gives one slice to a pod that was set aside. */
  continueAside(queue: SchedulingQueue): void {
    const pass = this.#aside.shift();
    if (pass === undefined || queue.find(pass.pod.uid)?.entry.gate !== SEARCHING) return;
    if (this.#continue(pass)) queue.release(pass.pod.uid, true);
    else this.#aside.push(pass);
  }

  /** @returns true if the pass has ended */
  #continue(pass: Pass): boolean {
    const clock = this.#ledger.overtime.clock!;
    const startMs = clock();
    while (!pass.steps.next().done) {
      // The clock can be set back.
      const elapsedMs = Math.abs(clock() - startMs);
      if (elapsedMs < SLICE_MS) continue;
      pass.spentMs += elapsedMs;
      return false;
    }
    return true;
  }

  /** Skips only the nodes that no eviction can open for the pod. */
  *#visitRows({ pod, profile }: QueuedPod): Generator<void> {
    const table = this.#table;
    const position = profile.filters.findIndex(({ name }) => name === DYNAMIC_RESOURCES);
    const filters = profile.filters.filter((filter, at) =>
      (at < position || position < 0) && readsNoPods(filter)
    );
    const searches = this.#ledger.searchFor(pod, profile.filterTimeoutMs);
    let fixed: Filtering | undefined;
    let structure = -1;
    for (let row = 0; row < table.rows; row++) {
      const node = table.nodes[row];
      if (node === undefined || searches.shape.retained(row, node) !== null) continue;
      if (this.#verdicts.length < table.rows) this.#verdicts = new Uint32Array(table.capacity);
      const verdicts = this.#verdicts;
      if (fixed === undefined || structure !== table.structureGeneration) {
        structure = table.structureGeneration;
        fixed = prepareFilters(
          { ...profile, filters },
          { table, pod, spec: pod.template.spec, verdicts },
        );
      }
      filterRows(table, fixed, verdicts, { from: row, to: row + 1 });
      if (verdicts[row] !== FEASIBLE) continue;
      const search = searches.begin(row, node);
      while (searches.shape.advance(search) === null) yield;
      yield;
    }
  }
}
