/** Sets of rows as masks: bit `row & 31` of element `row >> 5` of an `Int32Array`. */

export function hasRow(mask: Int32Array, row: number): boolean {
  return (mask[row >> 5] >> row & 1) !== 0;
}

export function putRow(mask: Int32Array, row: number, isIn: boolean): void {
  mask[row >> 5] = mask[row >> 5] & ~(1 << row) | Number(isIn) << row;
}

/** Writes the rows of a mask, ascending. @returns their number */
export function listRows(mask: Int32Array, out: Int32Array): number {
  let count = 0;
  for (let at = 0; at < mask.length; at++) {
    for (let word = mask[at]; word !== 0; word &= word - 1) out[count++] = lowestRow(at, word);
  }
  return count;
}

/** @returns the first row of an element that is not 0 */
export function lowestRow(at: number, word: number): number {
  return 32 * at + 31 - Math.clz32(word & -word);
}

export function countBits(word: number): number {
  let bits = word - ((word >>> 1) & 0x55555555);
  bits = (bits & 0x33333333) + ((bits >>> 2) & 0x33333333);
  return Math.imul((bits + (bits >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
