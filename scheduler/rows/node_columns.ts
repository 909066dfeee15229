/**
 * Columns that follow from the nodes alone, such as the rows that match a node selector. Pods of
 * many templates share them until a node changes.
 */

/** The cache is emptied when it has more bytes or columns. */
const MAX_BYTES = 16 * 1024 * 1024;
const MAX_COLUMNS = 1024;

type Column = Uint8Array | Int32Array;

export class NodeColumns {
  readonly #table: { readonly structureGeneration: number };
  readonly #columns = new Map<string, Column>();
  #generation = -1;
  #bytes = 0;

  constructor(table: { readonly structureGeneration: number }) {
    this.#table = table;
  }

  /**
   * @param key the name of the computation, and all its inputs other than the nodes
   * @returns the column; not to be written
   */
  get<T extends Column>(key: string, compute: () => T): T {
    if (this.#generation !== this.#table.structureGeneration) this.#clear();
    const known = this.#columns.get(key);
    if (known !== undefined) return known as T;
    if (this.#bytes >= MAX_BYTES || this.#columns.size >= MAX_COLUMNS) this.#clear();
    const column = compute();
    this.#columns.set(key, column);
    this.#bytes += column.byteLength;
    return column;
  }

  #clear(): void {
    this.#columns.clear();
    this.#generation = this.#table.structureGeneration;
    this.#bytes = 0;
  }
}
