/**
 * A set of keys that is read in order now and then and changed all the time. Only keys added since
 * the last read are sorted, and their number is limited so that the next read stays fast.
 */
import { lowerBound } from "../../api/lists.ts";

/** Maximum number of additions and removals that are sorted together. */
const MAX_CHANGES = 4096;

export class OrderedKeys {
  #sorted: string[] = [];
  readonly #added = new Set<string>();
  readonly #removed = new Set<string>();

  add(key: string): void {
    if (this.#removed.delete(key)) return;
    // At a start, the keys arrive in order.
    if (key > (this.#sorted.at(-1) ?? "")) this.#sorted.push(key);
    else this.#added.add(key);
    if (this.#added.size >= MAX_CHANGES) this.#settle();
  }

  /** The key must be in the set. */
  remove(key: string): void {
    if (!this.#added.delete(key)) this.#removed.add(key);
    if (this.#removed.size >= MAX_CHANGES) this.#settle();
  }

  /**
   * Calls `visit` with each key under `prefix` in order, until it returns false.
   * @param from the first key; "" = the prefix's first
   */
  visit(prefix: string, from: string, visit: (key: string) => boolean): void {
    this.#settle();
    const keys = this.#sorted;
    for (let i = lowerBound(keys, from > prefix ? from : prefix); i < keys.length; i++) {
      if (!keys[i].startsWith(prefix) || !visit(keys[i])) return;
    }
  }

  /** The keys that `visit` would pass, as a part of an array; that part is not modified. */
  range(prefix: string, from: string = ""): {
    readonly keys: readonly string[];
    readonly start: number;
    readonly end: number;
  } {
    this.#settle();
    const keys = this.#sorted;
    const end = lowerBound(keys, prefix + "\uffff");
    return { keys, start: Math.min(end, lowerBound(keys, from > prefix ? from : prefix)), end };
  }

  /** The number of keys under `prefix` that are equal to or after `from`. */
  countFrom(prefix: string, from: string): number {
    this.#settle();
    const end = lowerBound(this.#sorted, prefix + "\uffff");
    return Math.max(0, end - lowerBound(this.#sorted, from));
  }

  /** Few changes are spliced in, because most of the array remains unchanged; many are merged. */
  #settle(): void {
    const changes = this.#added.size + this.#removed.size;
    if (changes === 0) return;
    this.#sorted = changes * 16 < this.#sorted.length ? this.#splice() : this.#merge();
    this.#added.clear();
    this.#removed.clear();
  }

  #splice(): string[] {
    const keys = this.#sorted;
    const parts: (readonly string[])[] = [];
    let from = 0;
    for (const key of [...this.#added, ...this.#removed].sort()) {
      const at = lowerBound(keys, key);
      parts.push(keys.slice(from, at));
      const isGone = this.#removed.has(key);
      if (!isGone) parts.push([key]);
      from = isGone ? at + 1 : at;
    }
    parts.push(keys.slice(from));
    return ([] as string[]).concat(...parts);
  }

  #merge(): string[] {
    const added = [...this.#added].sort();
    const merged: string[] = [];
    let next = 0;
    for (const key of this.#sorted) {
      while (next < added.length && added[next] < key) merged.push(added[next++]);
      if (!this.#removed.has(key)) merged.push(key);
    }
    while (next < added.length) merged.push(added[next++]);
    return merged;
  }
}
