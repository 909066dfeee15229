/**
 * Numbers of some ranges that belong to objects: cluster IPs and node ports. Each number has at
 * most one owner, and a claim is retained until its write is visible.
 */
import type { Clock, Random } from "../interfaces.ts";

interface Owner {
  readonly key: string;
  /** Expiry of an unconfirmed claim; Infinity after an object has confirmed it. */
  until: number;
}

const CLAIM_MILLIS = 30_000;

export interface NumberRange {
  readonly first: number;
  readonly last: number;
  /** Dynamic allocation avoids lower numbers, which are reserved for static allocation. */
  readonly dynamicFrom: number;
}

export class NumberPool {
  readonly #owners = new Map<number, Owner>();
  readonly #held = new Map<string, Set<number>>();
  readonly #options: { readonly clock: Clock; readonly random: Random };
  #ranges: readonly NumberRange[];

  /**
   * @param ranges numbers are allocated from the first range with a free one; ranges can overlap
   */
  constructor(
    ranges: readonly NumberRange[],
    options: { readonly clock: Clock; readonly random: Random },
  ) {
    this.#ranges = ranges;
    this.#options = options;
  }

  /** Sets the ranges for new allocations; existing allocations are retained. */
  setRanges(ranges: readonly NumberRange[]): void {
    this.#ranges = ranges;
  }

  contains(value: number): boolean {
    return this.#ranges.some(({ first, last }) => value >= first && value <= last);
  }

  /** @returns false when another owner has the number */
  claim(value: number, key: string): boolean {
    const owner = this.#owners.get(value);
    if (owner?.key === key) return true;
    if (!this.#isFree(value)) return false;
    this.#own(value, { key, until: this.#now() + CLAIM_MILLIS });
    return true;
  }

  /** @returns a free number, now claimed, or null when there is none */
  take(key: string): number | null {
    const value = this.#findFree();
    if (value !== null) this.#own(value, { key, until: this.#now() + CLAIM_MILLIS });
    return value;
  }

  /** Releases a claim that no object has confirmed. */
  release(value: number, key: string): void {
    const owner = this.#owners.get(value);
    if (owner?.key === key && owner.until !== Infinity) this.#disown(value, key);
  }

  /** Records the numbers in the stored object: it has these and no others. */
  confirm(key: string, values: readonly number[]): void {
    const wanted = new Set(values);
    for (const value of [...this.#held.get(key) ?? []]) {
      if (!wanted.has(value)) this.#disown(value, key);
    }
    for (const value of wanted) this.#own(value, { key, until: Infinity });
  }

  #now(): number {
    return this.#options.clock.nowMillis();
  }

  #isFree(value: number): boolean {
    const owner = this.#owners.get(value);
    return owner === undefined || owner.until <= this.#now();
  }

  #findFree(): number | null {
    const { random } = this.#options;
    for (const { first, last, dynamicFrom } of this.#ranges) {
      const value = this.#search(dynamicFrom, last, random.integer(last - dynamicFrom + 1)) ??
        this.#search(first, dynamicFrom - 1, 0);
      if (value !== null) return value;
    }
    return null;
  }

  #search(from: number, to: number, offset: number): number | null {
    const size = to - from + 1;
    for (let i = 0; i < size; i++) {
      const value = from + (offset + i) % size;
      if (this.#isFree(value)) return value;
    }
    return null;
  }

  #own(value: number, owner: Owner): void {
    const before = this.#owners.get(value);
    if (before !== undefined && before.key !== owner.key) this.#disown(value, before.key);
    this.#owners.set(value, owner);
    const held = this.#held.get(owner.key);
    if (held === undefined) this.#held.set(owner.key, new Set([value]));
    else held.add(value);
  }

  #disown(value: number, key: string): void {
    this.#owners.delete(value);
    const held = this.#held.get(key);
    held?.delete(value);
    if (held?.size === 0) this.#held.delete(key);
  }
}
