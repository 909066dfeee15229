/**
 * Counts of pods by row: how many match a selector, and how many have an affinity term. Spreading
 * and pod affinity read these columns instead of pods. At most `MAX_COUNTERS` selectors are
 * counted; the least recently used one is dropped, and counted again on its next use. Columns of
 * terms are removed with the last pod that has the term.
 */

import type { Labels, PodRow, PodSpecRow, PodTemplate, PodTerm, Requirement } from "./pod_row.ts";
import { matchesLabels } from "./selector.ts";
import { ByLabel, BySelector, labelNames, requiredLabels } from "./by_label.ts";
import { grown } from "./columns.ts";

export const MAX_COUNTERS = 512;
/** With more counters, pods are filed by template and label, and new counters read only those. */
const FEW_COUNTERS = 16;

/** Which pods a counter counts. */
export interface PodQuery {
  /** null = any namespace. */
  readonly namespaces: readonly string[] | null;
  /** A further condition on the namespace; `key` must identify it. */
  readonly reaches?: (namespace: string) => boolean;
  /** Every selector must match. */
  readonly selectors: readonly (readonly Requirement[])[];
  readonly skipTerminating: boolean;
  /** JSON of the other fields, in a query that is used repeatedly. */
  readonly key?: string;
}

/** Pods matching a query, by row. */
export interface PodCounter {
  readonly key: string;
  readonly query: PodQuery;
  counts: Int32Array;
  total: number;
  /** False once dropped: a newer counter has its column. */
  live: boolean;
}

export type TermKind = "requiredAnti" | "required" | "preferred" | "preferredAnti";

/** Pods carrying one affinity term, by row. */
export interface TermColumn {
  readonly key: string;
  readonly kind: TermKind;
  readonly term: PodTerm;
  /** 1..100 for preferred terms, 0 for required ones. */
  readonly weight: number;
  /** Increases with each new column. */
  readonly order: number;
  counts: Int32Array;
  total: number;
}

/** The part of the node table that the index uses. */
export interface PodSource {
  readonly capacity: number;
  readonly rows: number;
  podsAt(row: number): readonly PodRow[];
}

/** @returns whether a pod of this spec is one that the query counts. */
export function matchesQuery(query: PodQuery, spec: PodSpecRow): boolean {
  if (query.namespaces !== null && !query.namespaces.includes(spec.namespace)) return false;
  if (query.reaches?.(spec.namespace) === false) return false;
  return query.selectors.every((selector) => matchesLabels(selector, spec.labels));
}

/** @returns whether a pod term means a pod of this spec, whose namespace has these labels. */
export function matchesTerm(term: PodTerm, spec: PodSpecRow, namespaceLabels: Labels): boolean {
  const inNamespace = term.namespaces.includes(spec.namespace) ||
    (term.namespaceSelector !== null && matchesLabels(term.namespaceSelector, namespaceLabels));
  return inNamespace && matchesLabels(term.selector, spec.labels);
}

function selectorOf({ selectors }: PodQuery): readonly Requirement[] {
  return selectors.length === 1 ? selectors[0] : selectors.flat();
}

interface TemplateTerm {
  readonly key: string;
  readonly kind: TermKind;
  readonly term: PodTerm;
  readonly weight: number;
}

function termsOf(spec: PodSpecRow): readonly TemplateTerm[] {
  const named = (kind: TermKind, term: PodTerm, weight: number): TemplateTerm => ({
    key: `${kind}/${weight}/${JSON.stringify(term)}`,
    kind,
    term,
    weight,
  });
  return [
    ...spec.requiredAntiAffinity.map((term) => named("requiredAnti", term, 0)),
    ...spec.requiredAffinity.map((term) => named("required", term, 0)),
    ...spec.preferredAffinity.map(({ term, weight }) => named("preferred", term, weight)),
    ...spec.preferredAntiAffinity.map(({ term, weight }) => named("preferredAnti", term, weight)),
  ];
}

const NO_TERMS: readonly TemplateTerm[] = [];

function hasOwnTerms(spec: PodSpecRow): boolean {
  return spec.requiredAntiAffinity.length > 0 || spec.requiredAffinity.length > 0 ||
    spec.preferredAffinity.length > 0 || spec.preferredAntiAffinity.length > 0;
}

/** Selector counters and term columns over the rows of one table. */
export class PodIndex {
  /** Incremented when a term column is added or removed. */
  termSetGeneration = 0;
  readonly #source: PodSource;
  /** In order of last use, oldest first. */
  readonly #counters = new Map<string, PodCounter>();
  readonly #terms = new Map<string, TermColumn>();
  #termsOf = new WeakMap<PodTemplate, readonly TemplateTerm[]>();
  /** Counters that match a template; emptied whenever the set of counters changes. */
  #countersOf = new WeakMap<PodTemplate, readonly PodCounter[]>();
  readonly #countersByLabel = new BySelector<PodCounter>();
  readonly #termsByLabel = new BySelector<TermColumn>();
  readonly #templatesByLabel = new ByLabel<PodTemplate>();
  /** Numbers of pods by template, then by twice the row, plus 1 for terminating pods. */
  #places: Map<PodTemplate, Map<number, number>> | null = null;

  constructor(source: PodSource) {
    this.#source = source;
  }

  /** @returns the live counter of a query, counting all pods when it is new. */
  counter(query: PodQuery): PodCounter {
    const key = query.key ?? JSON.stringify(query);
    let counter = this.#counters.get(key);
    if (counter !== undefined) {
      this.touch(counter);
      return counter;
    }
    const [dropped] = this.#counters.size < MAX_COUNTERS ? [] : this.#counters.values();
    const counts = dropped?.counts.fill(0) ?? new Int32Array(this.#source.capacity);
    counter = { key, query, counts, total: 0, live: true };
    if (this.#counters.size > FEW_COUNTERS) this.#countByTemplate(counter);
    else this.#countAll(counter);
    this.#counters.set(key, counter);
    this.#countersByLabel.add(selectorOf(query), counter);
    if (this.#counters.size > MAX_COUNTERS) {
      const oldest = this.#counters.values().next().value!;
      oldest.live = false;
      this.#counters.delete(oldest.key);
      this.#countersByLabel.delete(oldest);
    }
    this.#countersOf = new WeakMap();
    return counter;
  }

  /** Marks a counter as used just now. */
  touch(counter: PodCounter): void {
    if (this.#counters.size <= MAX_COUNTERS / 2) return;
    this.#counters.delete(counter.key);
    this.#counters.set(counter.key, counter);
  }

  /** Every affinity term that some placed pod carries. */
  terms(): Iterable<TermColumn> {
    return this.#terms.values();
  }

  /** True if any placed pod carries a term of the kind. */
  hasTerms(): boolean {
    return this.#terms.size > 0;
  }

  /** @returns the columns of terms that match pods of this spec, oldest first. */
  termsMeaning(spec: PodSpecRow, namespaceLabels: Labels): TermColumn[] {
    if (this.#terms.size === 0) return [];
    return this.#termsByLabel.candidates(spec.labels).filter(({ term }) =>
      matchesTerm(term, spec, namespaceLabels)
    ).sort((a, b) => a.order - b.order);
  }

  /** Called by the table when a pod is put on a row (1) or taken off it (-1). */
  change(pod: PodRow, row: number, sign: 1 | -1): void {
    if (this.#places !== null) this.#changePlaces(pod, row, sign);
    const template = pod.template.plain ?? pod.template;
    for (const counter of this.#matching(template)) {
      if (counter.query.skipTerminating && pod.terminating) continue;
      counter.counts[row] += sign;
      counter.total += sign;
    }
    const terms = this.#templateTerms(template);
    if (terms.length > 0) this.#changeTerms(terms, row, sign);
  }

  grow(capacity: number): void {
    for (const counter of this.#counters.values()) {
      counter.counts = grown(counter.counts, capacity);
    }
    for (const column of this.#terms.values()) column.counts = grown(column.counts, capacity);
  }

  #changeTerms(terms: readonly TemplateTerm[], row: number, sign: 1 | -1): void {
    for (const { key, kind, term, weight } of terms) {
      let column = this.#terms.get(key);
      if (column === undefined) {
        const counts = new Int32Array(this.#source.capacity);
        column = { key, kind, term, weight, order: this.termSetGeneration, counts, total: 0 };
        this.#termsByLabel.add(term.selector, column);
        this.#terms.set(key, column);
        this.termSetGeneration++;
      }
      column.counts[row] += sign;
      column.total += sign;
      if (column.total !== 0) continue;
      this.#terms.delete(key);
      this.#termsByLabel.delete(column);
      this.termSetGeneration++;
    }
  }

  #changePlaces({ template: varied, terminating }: PodRow, row: number, sign: 1 | -1): void {
    // Queries don't depend on the surroundings of a template.
    const template = varied.plain ?? varied;
    const places = this.#places!;
    const place = 2 * row + Number(terminating);
    let own = places.get(template);
    if (own === undefined) {
      places.set(template, own = new Map());
      for (const name of labelNames(template.spec.labels)) {
        this.#templatesByLabel.add(name, template);
      }
    }
    const count = (own.get(place) ?? 0) + sign;
    if (count !== 0) own.set(place, count);
    else own.delete(place);
    if (own.size > 0) return;
    places.delete(template);
    for (const name of labelNames(template.spec.labels)) {
      this.#templatesByLabel.delete(name, template);
    }
  }

  #countByTemplate(counter: PodCounter): void {
    if (this.#places === null) {
      this.#places = new Map();
      for (let row = 0; row < this.#source.rows; row++) {
        for (const pod of this.#source.podsAt(row)) this.#changePlaces(pod, row, 1);
      }
    }
    const { query, counts } = counter;
    const label = this.#templatesByLabel.rarest(requiredLabels(selectorOf(query)));
    for (const template of this.#templatesByLabel.of([label])) {
      if (!matchesQuery(query, template.spec)) continue;
      for (const [place, count] of this.#places.get(template)!) {
        if (query.skipTerminating && (place & 1) === 1) continue;
        counts[place >> 1] += count;
        counter.total += count;
      }
    }
  }

  #countAll(counter: PodCounter): void {
    const { query, counts } = counter;
    const known = new Map<PodTemplate, boolean>();
    for (let row = 0; row < this.#source.rows; row++) {
      for (const pod of this.#source.podsAt(row)) {
        if (query.skipTerminating && pod.terminating) continue;
        let matches = known.get(pod.template);
        if (matches === undefined) {
          matches = matchesQuery(query, pod.template.spec);
          known.set(pod.template, matches);
        }
        if (!matches) continue;
        counts[row]++;
        counter.total++;
      }
    }
  }

  #matching(template: PodTemplate): readonly PodCounter[] {
    if (this.#counters.size === 0) return [];
    let counters = this.#countersOf.get(template);
    if (counters === undefined) {
      counters = this.#countersByLabel.candidates(template.spec.labels).filter(({ query }) =>
        matchesQuery(query, template.spec)
      );
      this.#countersOf.set(template, counters);
    }
    return counters;
  }

  #templateTerms(template: PodTemplate): readonly TemplateTerm[] {
    if (!hasOwnTerms(template.spec)) return NO_TERMS;
    let terms = this.#termsOf.get(template);
    if (terms === undefined) {
      terms = termsOf(template.spec);
      this.#termsOf.set(template, terms);
    }
    return terms;
  }
}
