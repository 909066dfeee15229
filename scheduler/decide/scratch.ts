/** Columns that one decision writes; reused from decision to decision. */

import type { Feasible, Lender } from "../plugins/plugin.ts";

export class Scratch implements Lender {
  verdicts = new Uint32Array(0);
  totals = new Int32Array(0);
  raw = new Float64Array(0);
  feasibleRows = new Int32Array(0);
  feasibleCount = 0;
  /** The rows that a plugin runs on in lanes, and the kinds that they represent. */
  samples = new Int32Array(0);
  sampleKinds = new Int32Array(0);
  readonly #lent: Int32Array[] = [];
  #lentCount = 0;

  fit(rows: number): void {
    if (this.verdicts.length >= rows) return;
    const length = Math.max(64, 2 * rows);
    this.verdicts = new Uint32Array(length);
    this.totals = new Int32Array(length);
    this.raw = new Float64Array(length);
    this.feasibleRows = new Int32Array(length);
    this.samples = new Int32Array(length);
    this.sampleKinds = new Int32Array(length);
  }

  get feasible(): Feasible {
    return { rows: this.feasibleRows, count: this.feasibleCount };
  }

  zeros(length: number): Int32Array {
    const at = this.#lentCount++;
    const known = this.#lent[at];
    if (known !== undefined && known.length >= length) return known.fill(0, 0, length);
    return this.#lent[at] = new Int32Array(length + (length >> 3));
  }

  /** Ends the use of all columns from `zeros`. */
  takeBack(): void {
    this.#lentCount = 0;
  }
}
