/**
 * For each row, the highest value among the node terms that it matches. Thousands of terms, such as
 * those of local volumes, cost little: a term that requires a label of one node reads only that
 * node, and equal terms read the table once.
 */

import { ABSENT } from "./intern.ts";
import type { NodeTable } from "./node_table.ts";
import type { NodeTerm, Requirement } from "./pod_row.ts";
import { matchesNodeTerm, matchNodeTerm } from "./selector.ts";

/** The value of a row that matches no term. */
export const NO_VALUE = -Infinity;

const NO_ROW = -1;
const SEVERAL_ROWS = -2;
const NO_FIELDS: readonly Requirement[] = [];

const texts = new WeakMap<readonly Requirement[], string>();

function textOf(requirements: readonly Requirement[]): string {
  if (requirements.length === 0) return "";
  let text = texts.get(requirements);
  if (text === undefined) texts.set(requirements, text = JSON.stringify(requirements));
  return text;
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

export class TermValues {
  readonly #table: NodeTable;
  readonly #values: Float64Array;
  readonly #soleRows = new Map<string, Int32Array>();
  /** Terms that several rows may match, by their text. */
  readonly #wide = new Map<string, { readonly term: NodeTerm; value: number }>();
  #everywhere = NO_VALUE;

  constructor(table: NodeTable) {
    this.#table = table;
    this.#values = new Float64Array(table.rows).fill(NO_VALUE);
  }

  /** Offers a value to the rows that match any of the terms; without terms, to all rows. */
  addAny(terms: readonly NodeTerm[], value: number): void {
    if (terms.length === 0) this.#everywhere = Math.max(this.#everywhere, value);
    for (const { expressions, fields } of terms) this.#add(expressions, fields, value);
  }

  /** Offers a value to the rows that match a label selector; an empty one matches all. */
  addSelected(selector: readonly Requirement[], value: number): void {
    if (selector.length === 0) this.addAny([], value);
    else this.#add(selector, NO_FIELDS, value);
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

  #add(expressions: readonly Requirement[], fields: readonly Requirement[], value: number): void {
    const row = this.#onlyRow(expressions, fields);
    if (row === SEVERAL_ROWS) {
      const text = fields.length === 0
        ? textOf(expressions)
        : `${textOf(expressions)}/${textOf(fields)}`;
      const known = this.#wide.get(text);
      if (known === undefined) this.#wide.set(text, { term: { expressions, fields }, value });
      else known.value = Math.max(known.value, value);
    } else if (row !== NO_ROW && value > this.#values[row]) {
      const isMatch = expressions.length + fields.length === 1 ||
        matchesNodeTerm({ expressions, fields }, this.#table.nodes[row]!);
      if (isMatch) this.#values[row] = value;
    }
  }

  /** @returns the row that one of the requirements allows, `NO_ROW` or `SEVERAL_ROWS` */
  #onlyRow(expressions: readonly Requirement[], fields: readonly Requirement[]): number {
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
