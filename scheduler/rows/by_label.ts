/**
 * Finds the items that a selector can match, or the selectors that can match labels, without trying
 * all of them. A selector is filed under the rarest of the labels that it requires.
 */

import type { Labels, Requirement } from "./pod_row.ts";

/** The name of selectors that require no single label. */
export const ANY_LABEL = "";

/** @returns the names of the labels that all matching pods have; ANY_LABEL if there is none */
export function requiredLabels(selector: readonly Requirement[] | null): string[] {
  const names: string[] = [];
  for (const { key, operator, values } of selector ?? []) {
    if (operator === "In" && values.length === 1) names.push(`${key}=${values[0]}`);
  }
  return names.length === 0 ? [ANY_LABEL] : names;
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

  /** @returns the name with the fewest items; of equally rare ones, the last */
  rarest(names: readonly string[]): string {
    const sizeOf = (name: string) => this.#items.get(name)?.size ?? 0;
    return names.reduce((best, name) => sizeOf(name) <= sizeOf(best) ? name : best);
  }

  /** @returns the items with one of the names */
  of(names: readonly string[]): T[] {
    const found: T[] = [];
    for (const name of names) this.#items.get(name)?.forEach((item) => found.push(item));
    return found;
  }
}

/** Items with a selector over labels. */
export class BySelector<T> {
  readonly #byLabel = new ByLabel<T>();
  readonly #names = new Map<T, string>();

  add(selector: readonly Requirement[] | null, item: T): void {
    const name = this.#byLabel.rarest(requiredLabels(selector));
    this.#names.set(item, name);
    this.#byLabel.add(name, item);
  }

  delete(item: T): void {
    this.#byLabel.delete(this.#names.get(item)!, item);
    this.#names.delete(item);
  }

  /** @returns each item whose selector matches the labels, and some others */
  candidates(labels: Labels): T[] {
    return this.#byLabel.of(labelNames(labels));
  }
}
