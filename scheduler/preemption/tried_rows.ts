/**
 * Results of trials by row, for equal pods: one trial serves them all until the row changes. Not
 * kept if a filter depends on other rows, or for a pod with a nomination; those are tried each
 * time.
 */

import { FEASIBLE, UNRESOLVABLE } from "../plugins/plugin.ts";
import type { PodRow } from "../rows/pod_row.ts";
import { RowSet } from "../rows/row_set.ts";
import { nominatedPodsOf } from "../rows/nominations.ts";
import { OUTDONE, RoomTrials } from "./room_trials.ts";
import { costsLess, priorityOf, tryRow } from "./trial.ts";
import type { Candidate, TrialInput, Tried } from "./trial.ts";

export interface TriedInput extends TrialInput {
  /** `Uint32Array[rows]` of the failed decision; not written. */
  readonly verdicts: Uint32Array;
}

/** Trials by prepared filters, which equal pods share for as long as those hold. */
export type TrialMemory = WeakMap<TrialInput["filtering"], TriedRows>;

/** The cost of a row on which eviction doesn't help or is not needed. */
export const NO_CANDIDATE = 0;
/** The cost of a candidate that is no better than the best one so far. */
export const NO_BETTER = -2;
const UNTRIED = -1;
/** Numbered costs kept beyond one a row. */
const MAX_COSTS = 1024;

/** Pods that stay on a row in every trial; null; pods that are nominated for it. */
type Standing = readonly (PodRow | null)[];

/** @returns undefined if there are no victims */
function standingOn(
  { table, pod, nominations }: TrialInput,
  row: number,
): Standing | undefined {
  const pods = table.podsAt(row);
  const staying = pods.filter((other) => priorityOf(other) >= priorityOf(pod));
  if (staying.length === pods.length) return undefined;
  const nominated = nominations.get(table.nodeName(row));
  return nominated === undefined
    ? staying
    : [...staying, null, ...nominatedPodsOf(nominated, pod, table)];
}

export class TriedRows {
  /** Rows that eviction may help. */
  readonly helpable: RowSet;
  /** Rows that are candidates, or have changed since their trial. */
  readonly open: RowSet;
  readonly #tried: Tried[];
  /** Of rows that can't be cleared: their state in the trial. */
  readonly #standing: (Standing | undefined)[];
  /** Number of the cost of each row's candidate, from 1. */
  readonly #costs: Int32Array;
  readonly #costNumbers = new Map<string, number>();
  /** A candidate of each cost. */
  readonly #examples: Candidate[] = [];
  /** For the filters to write into. */
  readonly #verdicts: Uint32Array;
  #budgets: TrialInput["budgets"];
  #seen: number;
  #sums: RoomTrials | null;
  /** True once a second pod uses the results; then complete ones are worth their time. */
  #isReused = false;

  private constructor(input: TriedInput) {
    const { table, budgets } = input;
    this.helpable = new RowSet(table.rows);
    this.open = new RowSet(table.rows);
    this.#tried = new Array(table.rows);
    this.#standing = new Array(table.rows);
    this.#costs = new Int32Array(table.rows).fill(UNTRIED);
    this.#verdicts = new Uint32Array(table.rows);
    this.#budgets = budgets;
    this.#seen = table.generation;
    this.#sums = RoomTrials.of(input);
    for (let row = 0; row < table.rows; row++) this.#reopen(input, row);
  }

  /** @returns the results for the current state of the rows, which may be empty */
  static of(input: TriedInput, memory?: TrialMemory): TriedRows {
    const { filtering, pod } = input;
    const isShared = pod.nominatedNode === "" && filtering.filters.every(({ run }) => run.local);
    if (memory === undefined || !isShared) return new TriedRows(input);
    const known = memory.get(filtering);
    if (known !== undefined && known.#refresh(input)) return known;
    const rows = new TriedRows(input);
    memory.set(filtering, rows);
    return rows;
  }

  /**
   * @param best the ID of the lowest cost so far; `NO_CANDIDATE` = the result is never `NO_BETTER`
   * @returns the ID of the cost of clearing a row, or `NO_CANDIDATE` if it can't be cleared
   */
  costOf(input: TriedInput, row: number, best: number): number {
    const known = this.#costs[row];
    return known === UNTRIED ? this.#try(input, row, best) : known;
  }

  /** @returns the result of a row's trial; `costOf` was called before */
  found(row: number): Tried {
    return this.#tried[row];
  }

  /** @returns whether one cost, by its number, is less than another. */
  isLess(a: number, b: number): boolean {
    return costsLess(this.#examples[a].costs, this.#examples[b].costs);
  }

  #try(input: TriedInput, row: number, best: number): number {
    const rival = best === NO_CANDIDATE || this.#isReused ? null : this.#examples[best];
    const summed = this.#sums?.try(row, input.verdicts[row], this.#verdicts, rival) ?? null;
    if (summed === OUTDONE) return NO_BETTER;
    const tried = summed ?? tryRow(input, this.#verdicts, row);
    this.#tried[row] = tried;
    const isCandidate = typeof tried === "object" && tried.victims.length > 0;
    if (!isCandidate) this.open.put(row, false);
    const isWorthKeeping = typeof tried === "number" && summed === null;
    this.#standing[row] = isWorthKeeping ? standingOn(input, row) : undefined;
    return this.#costs[row] = isCandidate ? this.#numberOf(tried) : NO_CANDIDATE;
  }

  #numberOf(candidate: Candidate): number {
    const key = candidate.costs.join();
    let number = this.#costNumbers.get(key);
    if (number === undefined) {
      this.#costNumbers.set(key, number = this.#costNumbers.size + 1);
      this.#examples[number] = candidate;
    }
    return number;
  }

  /** @returns false if the changes are unknown */
  #refresh(input: TriedInput): boolean {
    const { table, budgets } = input;
    if (budgets !== this.#budgets || table.rows > this.#costs.length) return false;
    // Costs change over time, so the IDs of old ones must not accumulate.
    if (this.#costNumbers.size > this.#costs.length + MAX_COSTS) return false;
    const known = table.eachChange(this.#seen, (row) => this.#reopen(input, row));
    this.#seen = table.generation;
    this.#sums = RoomTrials.of(input);
    this.#isReused = true;
    return known;
  }

  /** Records that a row and its verdict may have changed. */
  #reopen(input: TriedInput, row: number): void {
    const { table, filtering, verdicts } = input;
    const verdict = verdicts[row];
    const mayHelp = filtering.rejection === "" && table.alive[row] !== 0 &&
      verdict !== FEASIBLE && (verdict & UNRESOLVABLE) === 0;
    const isOpen = mayHelp && !this.#isHopelessStill(input, row);
    if (isOpen) this.#costs[row] = UNTRIED;
    this.helpable.put(row, mayHelp);
    this.open.put(row, isOpen);
  }

  /** True if the only pods added or removed were ones whose removal didn't help. */
  #isHopelessStill(input: TriedInput, row: number): boolean {
    const before = this.#standing[row];
    if (before === undefined) return false;
    const now = standingOn(input, row);
    return now?.length === before.length && now.every((pod, at) => pod === before[at]);
  }
}
