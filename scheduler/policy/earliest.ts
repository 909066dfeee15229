/**
 * Finds the earliest time at which some equal pods fit for a given duration. Rows are read in the
 * order in which they get their first slot, until no further row can improve the result.
 */
import type { NodeTable } from "../rows/node_table.ts";
import type { NodeOrder } from "./node_order.ts";
import type { Room } from "./room.ts";
import { ALL_JOBS, type Timelines } from "./timelines.ts";

/** An interval in which a row has room for one more pod. */
export interface Gap {
  readonly row: number;
  readonly fromMillis: number;
  readonly toMillis: number;
}

export interface Search {
  readonly room: Room;
  readonly count: number;
  readonly notBeforeMillis: number;
  readonly lengthMillis: number;
  /** The job whose reservation does not count. */
  readonly ignored: object | null;
}

export interface Found {
  readonly startMillis: number;
  /** All gaps that are usable at that time. The latest come first: they waste the least. */
  readonly gaps: readonly Gap[];
}

export class EarliestStarts {
  readonly #table: NodeTable;
  readonly #timelines: Timelines;
  readonly #order: NodeOrder;
  readonly #trees = new WeakMap<Room, FirstSlots>();

  constructor(table: NodeTable, timelines: Timelines, order: NodeOrder) {
    this.#table = table;
    this.#timelines = timelines;
    this.#order = order;
  }

  /** @returns null if the pods never fit */
  find(search: Search): Found | null {
    const { room, count, lengthMillis } = search;
    if (room.emptyTotal < count) return null;
    let tree = this.#trees.get(room);
    if (tree === undefined) {
      this.#trees.set(room, tree = new FirstSlots(this.#table, this.#timelines, room));
    }
    const gaps: Gap[] = [];
    let startMillis = Infinity;
    let enough = count;
    tree.inOrder(() => startMillis, (row) => {
      this.#addGaps(gaps, row, search);
      if (gaps.length < enough) return;
      startMillis = earliestIn(gaps, search);
      enough = 2 * gaps.length;
    });
    if (enough !== 2 * gaps.length) startMillis = earliestIn(gaps, search);
    if (startMillis === Infinity) return null;
    const { ranks } = this.#order.refresh();
    const usable = gaps.filter(({ fromMillis, toMillis }) =>
      fromMillis <= startMillis && startMillis + lengthMillis <= toMillis
    );
    usable.sort((a, b) =>
      a.fromMillis === b.fromMillis ? ranks[a.row] - ranks[b.row] : b.fromMillis - a.fromMillis
    );
    return { startMillis, gaps: usable };
  }

  /** Adds the gaps that begin until a time, the earliest first, if no reservation counts. */
  addLastingGaps(gaps: Gap[], row: number, { room, count }: Search, untilMillis: number): void {
    if (room.admits[row] === 0) return;
    this.#timelines.sweep(room.demand, row, ALL_JOBS, (fromMillis, slots) => {
      if (fromMillis > untilMillis) return false;
      while (gaps.length < Math.min(slots, count)) {
        gaps.push({ row, fromMillis, toMillis: Infinity });
      }
      return gaps.length < count;
    });
  }

  /** Adds the gaps of a row that are long enough, at most `count` at any time. */
  #addGaps(gaps: Gap[], row: number, search: Search): void {
    const { room, count, notBeforeMillis, lengthMillis, ignored } = search;
    if (room.admits[row] === 0) return;
    const opened: number[] = [];
    const isLong = (fromMillis: number, toMillis: number) =>
      Math.max(fromMillis, notBeforeMillis) + lengthMillis <= toMillis;
    this.#timelines.sweep(room.demand, row, ignored, (atMillis, slots) => {
      // If the row alone has been enough, later times are of no interest.
      if (opened.length === count && isLong(opened[count - 1], atMillis)) return false;
      while (opened.length > slots) {
        const fromMillis = opened.pop()!;
        if (isLong(fromMillis, atMillis)) gaps.push({ row, fromMillis, toMillis: atMillis });
      }
      while (opened.length < Math.min(slots, count)) opened.push(atMillis);
      return true;
    });
    for (const fromMillis of opened) gaps.push({ row, fromMillis, toMillis: Infinity });
  }
}

/** @returns the first time at which `count` gaps can be used together; Infinity = none */
function earliestIn(gaps: readonly Gap[], search: Search): number {
  const { count, notBeforeMillis, lengthMillis } = search;
  if (count === 1) {
    return Math.max(
      notBeforeMillis,
      gaps.reduce((least, it) => Math.min(least, it.fromMillis), Infinity),
    );
  }
  const starts = new Float64Array(gaps.length);
  const ends = new Float64Array(gaps.length);
  for (let i = 0; i < gaps.length; i++) {
    starts[i] = Math.max(gaps[i].fromMillis, notBeforeMillis);
    ends[i] = gaps[i].toMillis;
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
  readonly #room: Room;
  /** Node i has the minimum of nodes 2i and 2i + 1; the rows follow from `#leaves` on. */
  #times = new Float64Array(0);
  #leaves = 0;
  /** 1 for the rows that have only a bound. */
  #isBound = new Uint8Array(0);
  #structure = -1;
  #seen = 0;
  #seenTimelines = 0;
  #firstMillis = 0;

  constructor(table: NodeTable, timelines: Timelines, room: Room) {
    this.#table = table;
    this.#timelines = timelines;
    this.#room = room;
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
    this.#room.refresh();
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
    if (this.#room.admits[row] === 0) return Infinity;
    return this.#room.slotsNow(row) > 0 ? -Infinity : this.#timelines.firstEndOf(row);
  }

  #read(row: number): void {
    this.#isBound[row] = 0;
    this.#firstMillis = Infinity;
    this.#timelines.sweep(this.#room.demand, row, ALL_JOBS, this.#untilSlot);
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
