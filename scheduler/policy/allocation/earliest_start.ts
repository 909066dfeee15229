/**
 * Finds the earliest time at which some equal pods fit for a given duration. Rows are read in the
 * order in which they get their first slot, until no further row can improve the result.
 */
import type { NodeTable } from "../../rows/node_table.ts";
import type { NodeOrder } from "../node_order.ts";
import type { FreeCapacity } from "./free_capacity.ts";
import { ALL_JOBS, type Timelines } from "./timelines.ts";

/** An interval in which a row has a free slot. */
export interface BackfillWindow {
  readonly row: number;
  readonly fromMillis: number;
  readonly toMillis: number;
}

export interface Search {
  readonly capacity: FreeCapacity;
  readonly count: number;
  readonly notBeforeMillis: number;
  readonly lengthMillis: number;
  /** The job whose reservation does not count. */
  readonly ignored: object | null;
}

export interface EarliestStart {
  readonly startMillis: number;
  /** All windows that are usable at that time. The latest come first: they waste the least. */
  readonly windows: readonly BackfillWindow[];
}

export class EarliestStarts {
  readonly #table: NodeTable;
  readonly #timelines: Timelines;
  readonly #order: NodeOrder;
  readonly #trees = new WeakMap<FreeCapacity, FirstSlots>();

  constructor(table: NodeTable, timelines: Timelines, order: NodeOrder) {
    this.#table = table;
    this.#timelines = timelines;
    this.#order = order;
  }

  /** @returns null if the pods never fit */
  find(search: Search): EarliestStart | null {
    const { capacity, count, lengthMillis } = search;
    if (capacity.emptyTotal < count) return null;
    let tree = this.#trees.get(capacity);
    if (tree === undefined) {
      this.#trees.set(capacity, tree = new FirstSlots(this.#table, this.#timelines, capacity));
    }
    const windows: BackfillWindow[] = [];
    let startMillis = Infinity;
    let enough = count;
    tree.inOrder(() => startMillis, (row) => {
      this.#addWindows(windows, row, search);
      if (windows.length < enough) return;
      startMillis = earliestIn(windows, search);
      enough = 2 * windows.length;
    });
    if (enough !== 2 * windows.length) startMillis = earliestIn(windows, search);
    if (startMillis === Infinity) return null;
    const { ranks } = this.#order.refresh();
    const usable = windows.filter(({ fromMillis, toMillis }) =>
      fromMillis <= startMillis && startMillis + lengthMillis <= toMillis
    );
    usable.sort((a, b) =>
      a.fromMillis === b.fromMillis ? ranks[a.row] - ranks[b.row] : b.fromMillis - a.fromMillis
    );
    return { startMillis, windows: usable };
  }

  /** Adds the windows that begin until a time, the earliest first, if no reservation counts. */
  addOpenWindows(
    windows: BackfillWindow[],
    row: number,
    { capacity, count }: Search,
    untilMillis: number,
  ): void {
    if (capacity.admits[row] === 0) return;
    this.#timelines.sweep(capacity.demand, row, ALL_JOBS, (fromMillis, slots) => {
      if (fromMillis > untilMillis) return false;
      while (windows.length < Math.min(slots, count)) {
        windows.push({ row, fromMillis, toMillis: Infinity });
      }
      return windows.length < count;
    });
  }

  /** Adds the windows of a row that are long enough, at most `count` at any time. */
  #addWindows(windows: BackfillWindow[], row: number, search: Search): void {
    const { capacity, count, notBeforeMillis, lengthMillis, ignored } = search;
    if (capacity.admits[row] === 0) return;
    const opened: number[] = [];
    const isLong = (fromMillis: number, toMillis: number) =>
      Math.max(fromMillis, notBeforeMillis) + lengthMillis <= toMillis;
    this.#timelines.sweep(capacity.demand, row, ignored, (atMillis, slots) => {
      // If the row alone has been enough, later times are of no interest.
      if (opened.length === count && isLong(opened[count - 1], atMillis)) return false;
      while (opened.length > slots) {
        const fromMillis = opened.pop()!;
        if (isLong(fromMillis, atMillis)) windows.push({ row, fromMillis, toMillis: atMillis });
      }
      while (opened.length < Math.min(slots, count)) opened.push(atMillis);
      return true;
    });
    for (const fromMillis of opened) windows.push({ row, fromMillis, toMillis: Infinity });
  }
}

/** @returns the first time at which `count` windows can be used together; Infinity = none */
function earliestIn(windows: readonly BackfillWindow[], search: Search): number {
  const { count, notBeforeMillis, lengthMillis } = search;
  if (count === 1) {
    return Math.max(
      notBeforeMillis,
      windows.reduce((least, it) => Math.min(least, it.fromMillis), Infinity),
    );
  }
  const starts = new Float64Array(windows.length);
  const ends = new Float64Array(windows.length);
  for (let i = 0; i < windows.length; i++) {
    starts[i] = Math.max(windows[i].fromMillis, notBeforeMillis);
    ends[i] = windows[i].toMillis;
  }
  starts.sort();
  ends.sort();
  for (let at = count - 1, closed = 0; at < starts.length; at++) {
    while (ends[closed] < starts[at] + lengthMillis) closed++;
    if (at + 1 - closed >= count) return starts[at];
  }
  return Infinity;
}

/**
 * The time at which each row first has a slot if reservations are ignored, as a tournament tree. A
 * row that has changed has only a lower bound until a search reaches it.
 */
class FirstSlots {
  readonly #table: NodeTable;
  readonly #timelines: Timelines;
  readonly #capacity: FreeCapacity;
  /** Node i has the minimum of nodes 2i and 2i + 1; the rows follow from `#leaves` on. */
  #times = new Float64Array(0);
  #leaves = 0;
  /** 1 for the rows that have only a bound. */
  #isBound = new Uint8Array(0);
  #structure = -1;
  #seen = 0;
  #seenTimelines = 0;
  #firstMillis = 0;

  constructor(table: NodeTable, timelines: Timelines, capacity: FreeCapacity) {
    this.#table = table;
    this.#timelines = timelines;
    this.#capacity = capacity;
  }

  /** @param limitOf returns the latest time that is of interest */
  inOrder(limitOf: () => number, visit: (row: number) => void): void {
    this.#refresh();
    const times = this.#times;
    const taken: [row: number, firstMillis: number][] = [];
    while (times[1] !== Infinity) {
      let at = 1;
      while (at < this.#leaves) at = times[2 * at] === times[at] ? 2 * at : 2 * at + 1;
      const row = at - this.#leaves;
      if (times[at] > limitOf()) break;
      if (this.#isBound[row] === 1) {
        this.#read(row);
        continue;
      }
      visit(row);
      taken.push([row, times[at]]);
      this.#set(row, Infinity);
    }
    for (const [row, firstMillis] of taken) this.#set(row, firstMillis);
  }

  #refresh(): void {
    const table = this.#table;
    const { changes } = this.#timelines;
    this.#capacity.refresh();
    const isKnown = this.#structure === table.structureGeneration &&
      table.generation - this.#seen <= table.rows && table.eachChange(this.#seen, this.#reset) &&
      changes.each(this.#seenTimelines, this.#reset);
    if (!isKnown) this.#resetAll();
    this.#structure = table.structureGeneration;
    this.#seen = table.generation;
    this.#seenTimelines = changes.generation;
  }

  #resetAll(): void {
    const leaves = this.#leaves = this.#table.capacity;
    if (this.#times.length !== 2 * leaves) {
      this.#times = new Float64Array(2 * leaves);
      this.#isBound = new Uint8Array(leaves);
    }
    const times = this.#times.fill(Infinity, leaves + this.#table.rows);
    this.#isBound.fill(1);
    for (let row = 0; row < this.#table.rows; row++) times[leaves + row] = this.#boundOf(row);
    for (let at = leaves - 1; at > 0; at--) times[at] = Math.min(times[2 * at], times[2 * at + 1]);
  }

  readonly #reset = (row: number): void => {
    this.#isBound[row] = 1;
    this.#set(row, this.#boundOf(row));
  };

  #boundOf(row: number): number {
    if (this.#capacity.admits[row] === 0) return Infinity;
    return this.#capacity.slotsNow(row) > 0 ? -Infinity : this.#timelines.firstEndOf(row);
  }

  #read(row: number): void {
    this.#isBound[row] = 0;
    this.#firstMillis = Infinity;
    this.#timelines.sweep(this.#capacity.demand, row, ALL_JOBS, this.#untilSlot);
    this.#set(row, this.#firstMillis);
  }

  readonly #untilSlot = (atMillis: number, slots: number): boolean => {
    if (slots > 0) this.#firstMillis = atMillis;
    return slots === 0;
  };

  #set(row: number, firstMillis: number): void {
    const times = this.#times;
    let at = this.#leaves + row;
    for (let least = firstMillis; at > 0 && times[at] !== least; at >>= 1) {
      times[at] = least;
      least = Math.min(least, times[at ^ 1]);
    }
  }
}
