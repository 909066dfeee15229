/**
 * Finds the items that a selector can match, or the selectors that can match labels, without trying
 * all of them. A selector is filed under one label that it requires.
 */

import type { Labels, Requirement } from "./pod_row.ts";

/** The name of selectors that require no single label. */
export const ANY_LABEL = "";

/** @returns the name of a label that all matching pods have, or ANY_LABEL */
export function requiredLabel(selector: readonly Requirement[] | null): string {
  const found = selector?.findLast(({ operator, values }) =>
    operator === "In" && values.length === 1
  );
  return found === undefined ? ANY_LABEL : `${found.key}=${found.values[0]}`;
}

const namesOf = new WeakMap<Labels, readonly string[]>();

/** @returns the names of the labels, and ANY_LABEL */
export function labelNames(labels: Labels): readonly string[] {
  let names = namesOf.get(labels);
  if (names === undefined) {
    names = [ANY_LABEL, ...Object.entries(labels).map(([key, value]) => `${key}=${value}`)];
    namesOf.set(labels, names);
  }
  return names;
}

export class ByLabel<T> {
  readonly #items = new Map<string, Set<T>>();

  add(name: string, item: T): void {
    const items = this.#items.get(name);
    if (items === undefined) this.#items.set(name, new Set([item]));
    else items.add(item);
  }

  delete(name: string, item: T): void {
    const items = this.#items.get(name);
    if (items?.delete(item) && items.size === 0) this.#items.delete(name);
  }

  /** @returns the items with one of the names */
  of(names: readonly string[]): T[] {
    const found: T[] = [];
    for (const name of names) this.#items.get(name)?.forEach((item) => found.push(item));
    return found;
  }
}
