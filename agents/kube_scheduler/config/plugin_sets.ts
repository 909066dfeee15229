/**
 * Merges a profile's plugin lists with the defaults, for each extension point.
 * Source: runtime.expandMultiPointPlugins of Kubernetes v1.37.
 */
import { buildProfile, DEFAULT_PLUGINS, PLUGINS } from "../../../scheduler/mod.ts";
import type { Plugins, PluginSet } from "./plugin_schemas.ts";
import { type Point, POINTS } from "./points.ts";

export interface Enabled {
  readonly name: string;
  /** 0 = the default weight. */
  readonly weight: number;
}

/** The default MultiPoint list, changed by the profile's enabled and disabled plugins. */
export function multiPoint(set: PluginSet | undefined): Enabled[] {
  const disabled = new Set(set?.disabled.map(({ name }) => name));
  const custom = new Map(set?.enabled.map(({ name, weight }) => [name, weight ?? 0]));
  const kept: Enabled[] = [];
  for (const { name, weight } of disabled.has("*") ? [] : DEFAULT_PLUGINS) {
    if (disabled.has(name)) continue;
    kept.push({ name, weight: custom.has(name) ? custom.get(name)! || weight : weight });
    custom.delete(name);
  }
  return [...kept, ...[...custom].map(([name, weight]) => ({ name, weight }))];
}

/**
 * Plugins of one point: first those listed for it that MultiPoint has too, then MultiPoint's, then
 * the rest.
 */
export function atPoint(all: readonly Enabled[], set: PluginSet | undefined): Enabled[] {
  const disabled = new Set(set?.disabled.map(({ name }) => name));
  const own = (set?.enabled ?? []).map(({ name, weight }) => ({ name, weight: weight ?? 0 }));
  const shared = disabled.has("*") ? [] : all.filter(({ name }) => !disabled.has(name));
  const has = (list: readonly Enabled[], name: string) => list.some((it) => it.name === name);
  return [
    ...own.filter(({ name }) => has(shared, name)),
    ...shared.filter(({ name }) => !has(own, name)),
    ...own.filter(({ name }) => !has(shared, name)),
  ];
}

export function weightOf({ name, weight }: Enabled): number {
  return weight || PLUGINS.find((entry) => entry.name === name)?.weight || 1;
}

const DEFAULTS = buildProfile();

/** Plugins that implement a point, if that is known. */
const EXTENDING: Partial<Record<Point, (plugin: string) => boolean>> = {
  queueSort: (plugin) => plugin === "PrioritySort",
  filter: (plugin) => DEFAULTS.byName.get(plugin)?.prepareFilter !== undefined,
  postFilter: (plugin) => plugin === "DefaultPreemption" || plugin === "DynamicResources",
  podGroupPostFilter: (plugin) => plugin === "DefaultPreemption",
  score: (plugin) => DEFAULTS.byName.get(plugin)?.prepareScore !== undefined,
  bind: (plugin) => plugin === "DefaultBinder",
};

export function isKnown(plugin: string): boolean {
  return PLUGINS.some(({ name }) => name === plugin);
}

/** @returns problems in the lists of a profile, each with its path below `plugins`. */
export function problemsOfSets(sets: Plugins): string[] {
  const problems: string[] = [];
  for (const point of POINTS) {
    const names = (sets[point]?.enabled ?? []).map(({ name }) => name);
    names.forEach((name, index) => {
      const at = `${point}.enabled[${index}]`;
      if (!isKnown(name)) problems.push(`${at}: there is no plugin ${name}`);
      else if (names.indexOf(name) < index) problems.push(`${at}: plugin ${name} is listed twice`);
      else if (EXTENDING[point]?.(name) === false) {
        problems.push(`${at}: plugin ${name} does not extend ${point}`);
      }
    });
  }
  const all = multiPoint(sets.multiPoint);
  const has = (point: "queueSort" | "bind", plugin: string) =>
    atPoint(all, sets[point]).some(({ name }) => name === plugin);
  if (!has("queueSort", "PrioritySort")) {
    problems.push("queueSort: at least one queue sort plugin is needed");
  }
  if (!has("bind", "DefaultBinder")) problems.push("bind: at least one bind plugin is needed");
  return problems;
}
