/**
 * For each row, the highest value among the node terms that it matches. Thousands of terms, such as
 * those of local volumes, cost little: a term that requires a label of one node reads only that
 * node, and equal terms read the table once.
 */

import { ABSENT } from "./intern.ts";
import { listedRows } from "./listed_rows.ts";
import type { NodeTable } from "./node_table.ts";
import type { ClaimSupply, NodeTerm, Requirement } from "./pod_row.ts";
import { matchesNodeTerm, matchNodeTerm } from "./selector.ts";

/** The value of a row that matches no term. */
export const NO_VALUE = -Infinity;

const NO_ROW = -1;
export const SEVERAL_ROWS = -2;
const NO_FIELDS: readonly Requirement[] = [];

const texts = new WeakMap<readonly Requirement[], string>();

function textOf(requirements: readonly Requirement[]): string {
  if (requirements.length === 0) return "";
  let text = texts.get(requirements);
  if (text === undefined) texts.set(requirements, text = JSON.stringify(requirements));
  return text;
}

/** @returns a text that equal terms share */
export function textOfTerm({ expressions, fields }: NodeTerm): string {
  return fields.length === 0 ? textOf(expressions) : `${textOf(expressions)}/${textOf(fields)}`;
}

/** @returns by ID of a label's value, the only row that has it, `NO_ROW` or `SEVERAL_ROWS` */
function soleRows(table: NodeTable, key: string): Int32Array {
  const ids = table.labelIds(key);
  return table.derived.get(`sole rows ${key}`, () => {
    const rows = new Int32Array(table.labelSpan).fill(NO_ROW);
    for (let row = 0; row < table.rows; row++) {
      if (ids[row] !== ABSENT) rows[ids[row]] = rows[ids[row]] === NO_ROW ? row : SEVERAL_ROWS;
    }
    return rows;
  });
}

class TermRows {
  readonly #table: NodeTable;
  readonly #soleRows = new Map<string, Int32Array>();

  constructor(table: NodeTable) {
    this.#table = table;
  }

  /** @returns the only row that matches a term, `NO_ROW`, or `SEVERAL_ROWS` if there may be more */
  matchOf(term: NodeTerm): number {
    const row = this.#onlyRow(term);
    if (row < 0 || term.expressions.length + term.fields.length === 1) return row;
    return matchesNodeTerm(term, this.#table.nodes[row]!) ? row : NO_ROW;
  }

  /** @returns the row that one of the requirements allows, `NO_ROW` or `SEVERAL_ROWS` */
  #onlyRow({ expressions, fields }: NodeTerm): number {
    const table = this.#table;
    for (const { key, operator, values } of expressions) {
      if (operator !== "In" || values.length !== 1) continue;
      let rows = this.#soleRows.get(key);
      if (rows === undefined) this.#soleRows.set(key, rows = soleRows(table, key));
      const row = rows[table.labelId(values[0])] ?? NO_ROW;
      if (row !== SEVERAL_ROWS) return row;
    }
    for (const { key, operator, values } of fields) {
      if (key === "metadata.name" && operator === "In" && values.length === 1) {
        return table.rowOf(values[0]);
      }
    }
    return SEVERAL_ROWS;
  }
}

/** @returns for each choice the only row that matches any of its terms, `NO_ROW` or `SEVERAL_ROWS` */
export function soleRowsOf(
  table: NodeTable,
  choices: readonly (readonly NodeTerm[])[],
): Int32Array {
  const rows = new TermRows(table);
  const rowOf = (terms: readonly NodeTerm[]) =>
    terms.length === 1 ? rows.matchOf(terms[0]) : SEVERAL_ROWS;
  return listedRows(table, choices, rowOf);
}

export class TermValues {
  readonly #table: NodeTable;
  readonly #values: Float64Array;
  readonly #rows: TermRows;
  /** Terms that several rows may match, by their text. */
  readonly #wide = new Map<string, { readonly term: NodeTerm; value: number }>();
  #everywhere = NO_VALUE;

  constructor(table: NodeTable) {
    this.#table = table;
    this.#rows = new TermRows(table);
    this.#values = new Float64Array(table.rows).fill(NO_VALUE);
  }

  /** Each choice offers a value to the rows that match any of its terms; without terms, to all. */
  addChoices(choices: readonly (readonly NodeTerm[])[], valueAt: (at: number) => number): void {
    this.#addEach(soleRowsOf(this.#table, choices), valueAt, (at, value) => {
      const terms = choices[at];
      if (terms.length === 0) this.#everywhere = Math.max(this.#everywhere, value);
      const rows = listedRows(this.#table, terms, (term) => this.#rows.matchOf(term));
      this.#addEach(rows, () => value, (own) => this.#addWide(terms[own], value));
    });
  }

  /** Each pool offers its size to the rows that match its selector; an empty one matches all. */
  addPools(pools: ClaimSupply["pools"]): void {
    const termOf = ({ selector }: typeof pools[0]) => ({
      expressions: selector,
      fields: NO_FIELDS,
    });
    const rows = listedRows(this.#table, pools, (pool) => this.#rows.matchOf(termOf(pool)));
    this.#addEach(rows, (at) => pools[at].bytes, (at, value) => {
      if (pools[at].selector.length > 0) this.#addWide(termOf(pools[at]), value);
      else this.#everywhere = Math.max(this.#everywhere, value);
    });
  }

  /** @returns `Float64Array[rows]` */
  finish(): Float64Array {
    const values = this.#values;
    const matches = new Uint8Array(this.#wide.size === 0 ? 0 : values.length);
    for (const { term, value } of this.#wide.values()) {
      matchNodeTerm(this.#table, term, matches, { from: 0, to: values.length });
      for (let row = 0; row < values.length; row++) {
        if (matches[row] !== 0 && value > values[row]) values[row] = value;
      }
    }
    const least = this.#everywhere;
    return least === NO_VALUE ? values : values.map((value) => Math.max(value, least));
  }

  #addEach(
    rows: Int32Array,
    valueAt: (at: number) => number,
    addWide: (at: number, value: number) => void,
  ): void {
    const values = this.#values;
    for (let at = 0; at < rows.length; at++) {
      const row = rows[at];
      if (row >= 0) values[row] = Math.max(values[row], valueAt(at));
      else if (row === SEVERAL_ROWS) addWide(at, valueAt(at));
    }
  }

  #addWide(term: NodeTerm, value: number): void {
    const text = textOfTerm(term);
    const known = this.#wide.get(text);
    if (known === undefined) this.#wide.set(text, { term, value });
    else known.value = Math.max(known.value, value);
  }
}
