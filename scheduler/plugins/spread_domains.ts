/**
 * Matching pods by topology domain, for one constraint of PodTopologySpread.
 * Source: Kubernetes v1.36 scheduler plugin PodTopologySpread.
 */

import { demandedRows } from "../rows/demanded_rows.ts";
import { ABSENT } from "../rows/intern.ts";
import type { NodeTable } from "../rows/node_table.ts";
import type { PodCounter, PodQuery } from "../rows/pod_index.ts";
import type { PodSpecRow, Requirement, SpreadConstraint } from "../rows/pod_row.ts";
import { demandsNode, matchesLabels } from "../rows/selector.ts";
import { isSingular } from "./domains.ts";
import { isRepelled } from "./tolerations.ts";

const NO_COUNTS = new Int32Array(0);
const queries = new WeakMap<readonly Requirement[], PodQuery>();

/** @returns the counter of matching pods of the namespace; null when the selector counts none. */
function matchingPods(
  table: NodeTable,
  namespace: string,
  selector: readonly Requirement[] | null,
): PodCounter | null {
  if (selector === null || selector.length === 0) return null;
  let query = queries.get(selector);
  if (query === undefined || query.namespaces![0] !== namespace) {
    const fields = { namespaces: [namespace], selectors: [selector], skipTerminating: true };
    queries.set(selector, query = { ...fields, key: JSON.stringify(fields) });
  }
  return table.index.counter(query);
}

/** @returns `Uint8Array[rows]`: 1 if a node has every topology key. Not to be written. */
export function havingKeys(
  table: NodeTable,
  constraints: readonly SpreadConstraint[],
): Uint8Array {
  const keys = constraints.map(({ topologyKey }) => topologyKey);
  return table.derived.get(JSON.stringify(["having", keys]), () => {
    const having = table.alive.slice(0, table.rows);
    for (const key of keys) {
      const ids = table.labelIds(key);
      for (let row = 0; row < having.length; row++) if (ids[row] === ABSENT) having[row] = 0;
    }
    return having;
  });
}

/** Which nodes count towards the domains of a constraint, by its two policies. */
export class Inclusion {
  readonly #table: NodeTable;
  readonly #spec: PodSpecRow;
  readonly #having: Uint8Array;
  #repelled: Uint8Array | undefined;

  /** @param having `Uint8Array[rows]`: rows that may count at all. */
  constructor(table: NodeTable, spec: PodSpecRow, having: Uint8Array) {
    this.#table = table;
    this.#spec = spec;
    this.#having = having;
  }

  /** @returns `Uint8Array[rows]`: 1 where a row counts. Not to be written. */
  rowsOf({ nodeAffinityPolicy, nodeTaintsPolicy }: SpreadConstraint): Uint8Array {
    const isDemanded = nodeAffinityPolicy === "Honor" && demandsNode(this.#spec);
    const demand = isDemanded ? demandedRows(this.#table, this.#spec) : null;
    const repels = nodeTaintsPolicy === "Honor" ? this.#repels() : null;
    if (demand === null && repels === null) return this.#having;
    if (repels === null && this.#having === this.#table.alive) return demand!;
    const { rows } = this.#table;
    const counts = this.#having.slice(0, rows);
    if (demand !== null) { for (let row = 0; row < rows; row++) counts[row] &= demand[row]; }
    if (repels !== null) { for (let row = 0; row < rows; row++) counts[row] &= 1 - repels[row]; }
    return counts;
  }

  #repels(): Uint8Array {
    if (this.#repelled === undefined) {
      const { rows, taintList, taintLists } = this.#table;
      this.#repelled = new Uint8Array(rows);
      for (let row = 0; row < rows; row++) {
        const taints = taintLists.item(taintList[row]) ?? [];
        if (isRepelled(this.#spec.tolerations, taints)) this.#repelled[row] = 1;
      }
    }
    return this.#repelled;
  }
}

/** The counts of one constraint. */
export class SpreadDomains {
  readonly constraint: SpreadConstraint;
  /** Label value ids by row. */
  readonly ids: Int32Array;
  /** Matching pods on rows that count, by label value id. */
  readonly counts: Int32Array;
  readonly countsItself: boolean;
  readonly #table: NodeTable;
  readonly #spec: PodSpecRow;
  readonly #pods: PodCounter | null;
  readonly #eligible: Uint8Array | null;
  /** Label value ids that are domains; only filters need them. */
  #domains: number[] | null = null;
  /** Fewest pods of a domain and how many domains have as few; -1 = to be found again. */
  #fewest = -1;
  #atFewest = 0;
  /** The values at the last `refresh`, by row; created when the run is shared. */
  #seen: Int32Array | null = null;

  /** @param eligible `Uint8Array[rows]`: rows that count; null = `counts` is not needed */
  constructor(
    table: NodeTable,
    spec: PodSpecRow,
    constraint: SpreadConstraint,
    eligible: Uint8Array | null,
  ) {
    this.#table = table;
    this.#spec = spec;
    this.constraint = constraint;
    this.#eligible = eligible;
    const ids = table.labelIds(constraint.topologyKey);
    this.ids = ids;
    this.#pods = matchingPods(table, spec.namespace, constraint.selector);
    this.counts = eligible === null ? NO_COUNTS : new Int32Array(table.labelSpan);
    this.countsItself = matchesLabels(constraint.selector, spec.labels);
    if (eligible === null) return;
    const { counts, pods } = this;
    const { rows } = table;
    // Most rows have no matching pod, and the total shows when all were found.
    for (let row = 0, left = this.#pods?.total ?? 0; left > 0 && row < rows; row++) {
      const count = pods[row];
      if (count === 0) continue;
      left -= count;
      if (eligible[row] !== 0) counts[ids[row]] += count;
    }
  }

  get #present(): readonly number[] {
    if (this.#domains !== null) return this.#domains;
    const { ids } = this;
    const eligible = this.#eligible!;
    const seen = new Uint8Array(this.counts.length);
    const domains: number[] = [];
    for (let row = 0; row < this.#table.rows; row++) {
      if (eligible[row] === 0 || seen[ids[row]] !== 0) continue;
      seen[ids[row]] = 1;
      domains.push(ids[row]);
    }
    return this.#domains = domains;
  }

  /** Matching pods per row, for all rows; empty if the selector matches none. */
  get pods(): Int32Array {
    return this.#pods === null ? NO_COUNTS : this.#pods.counts;
  }

  /** The count that others are held against: the least of all domains, 0 with too few domains. */
  get fewest(): number {
    if (this.#present.length < this.constraint.minDomains) return 0;
    if (this.#fewest < 0) this.#findFewest();
    return this.#fewest;
  }

  /** Counts a pod that was added (1) or removed (-1). */
  change(other: PodSpecRow, row: number, sign: 1 | -1): void {
    if (other.namespace !== this.#spec.namespace || !this.#eligible?.[row]) return;
    if (matchesLabels(this.constraint.selector, other.labels)) this.#add(this.ids[row], sign);
  }

  /** @returns whether each row of the table is a domain of its own. */
  isSingular(): boolean {
    return isSingular(this.#table, this.constraint.topologyKey);
  }

  /** Records the values of the rows, so that `refresh` can detect changes. */
  remember(): void {
    this.#seen = this.pods.slice(0, this.#table.rows);
  }

  /** @returns whether the row's pod count has changed. */
  refresh(row: number): boolean {
    if (this.#pods === null) return false;
    const now = this.#pods.counts[row];
    const delta = now - this.#seen![row];
    if (delta === 0) return false;
    this.#seen![row] = now;
    if (this.#eligible?.[row]) this.#add(this.ids[row], delta);
    return true;
  }

  isCurrent(): boolean {
    if (this.#pods === null) return true;
    this.#table.index.touch(this.#pods);
    return this.#pods.live;
  }

  #add(id: number, delta: number): void {
    const before = this.counts[id];
    const after = before + delta;
    this.counts[id] = after;
    if (this.#fewest < 0) return;
    if (before === this.#fewest) this.#atFewest--;
    if (after < this.#fewest) {
      this.#fewest = after;
      this.#atFewest = 1;
    } else if (after === this.#fewest) this.#atFewest++;
    if (this.#atFewest === 0) this.#fewest = -1;
  }

  #findFewest(): void {
    let fewest = Infinity;
    let count = 0;
    for (const id of this.#present) {
      if (this.counts[id] < fewest) {
        fewest = this.counts[id];
        count = 1;
      } else if (this.counts[id] === fewest) count++;
    }
    this.#fewest = fewest;
    this.#atFewest = count;
  }
}
