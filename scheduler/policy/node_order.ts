/**
 * The order of nodes by name, with numbers by their value: node-2 precedes node-10. It breaks ties,
 * because the order of rows depends on when the nodes were added.
 */
import type { NodeTable } from "../rows/node_table.ts";

export function sortByName<T>(items: readonly T[], nameOf: (item: T) => string): T[] {
  const keyed = items.map((item) => {
    const name = nameOf(item);
    return { item, key: `${name.replace(/\d+/g, (digits) => digits.padStart(20, "0"))} ${name}` };
  });
  return keyed.sort((a, b) => a.key < b.key ? -1 : Number(a.key > b.key)).map(({ item }) => item);
}

/** Call `refresh` before reading it. */
export class NodeOrder {
  /** The rows of all nodes, in order. */
  rows: readonly number[] = [];
  /** The position of each row in `rows`. */
  ranks = new Int32Array(0);
  /** True if `rows` ascends. */
  isByRow = true;
  readonly #table: NodeTable;
  #names: readonly string[] = [];
  #structure = -1;

  constructor(table: NodeTable) {
    this.#table = table;
  }

  refresh(): this {
    const table = this.#table;
    if (this.#structure === table.structureGeneration) return this;
    this.#structure = table.structureGeneration;
    const names = Array.from({ length: table.rows }, (_, row) => table.nodeName(row));
    if (names.every((name, row) => name === this.#names[row])) return this;
    this.#names = names;
    this.rows = sortByName([...names.keys()].filter((row) => table.alive[row]), (it) => names[it]);
    this.ranks = new Int32Array(table.rows);
    this.rows.forEach((row, rank) => this.ranks[row] = rank);
    this.isByRow = this.rows.every((row, at) => at === 0 || this.rows[at - 1] < row);
    return this;
  }
}
