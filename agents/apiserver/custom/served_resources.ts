/**
 * The resources that are served at this moment: this server's own, and those that definitions add.
 * The latter are made again only of definitions that changed.
 */
import type { CustomResourceDefinition } from "../../api/kinds/extensions/custom_resource_definition.ts";
import type { Conversion, Resource } from "../../api/resource.ts";
import { findResource } from "../../api/resources.ts";
import type { ResourceCache } from "../cache/resource_cache.ts";
import { DefinitionConversion } from "./convert.ts";
import { rowsOf } from "./rows.ts";
import { type ApiSwitch, planServed } from "../runtime_config.ts";

interface Known {
  readonly definition: CustomResourceDefinition;
  readonly conversion: Conversion;
  readonly resources: readonly Resource[];
  /** Also the versions that are not served; made on first use. */
  versions?: readonly Resource[];
}

export class ServedResources {
  /** Of the server itself, stored or not. */
  readonly builtIn: readonly Resource[];
  readonly #off: ReadonlySet<Resource>;
  #seen = -1;
  #known = new Map<string, Known>();
  #byPath = new Map<string, Resource>();
  #custom: readonly Resource[] = [];

  constructor(
    readonly cache: ResourceCache,
    switches: readonly ApiSwitch[],
  ) {
    const { on, off } = planServed(switches);
    this.builtIn = on;
    this.#off = off;
  }

  /** True if a built-in resource is served. */
  has(resource: Resource): boolean {
    return !this.#off.has(resource);
  }

  /** The resource of a path. */
  readonly find = (group: string, version: string, plural: string): Resource | undefined => {
    const known = findResource(group, version, plural);
    if (known !== undefined) return this.has(known) ? known : undefined;
    this.#refresh();
    return this.#byPath.get(`${group}/${version}/${plural}`);
  };

  /** The resource of a kind, as manifests and owner references name it. */
  findKind(apiVersion: string, kind: string): Resource | undefined {
    const [group, version] = apiVersion.includes("/") ? apiVersion.split("/") : ["", apiVersion];
    const isMeant = (one: Resource) =>
      one.group === group && one.version === version && one.kind === kind;
    return this.builtIn.find(isMeant) ?? this.custom.find(isMeant);
  }

  /** Those of definitions, sorted by group, and versions by age of their names. */
  get custom(): readonly Resource[] {
    this.#refresh();
    return this.#custom;
  }

  /** All versions of a custom resource's definition, served or not, sorted like `custom`. */
  versionsOf({ group, plural }: Pick<Resource, "group" | "plural">): readonly Resource[] {
    this.#refresh();
    const known = this.#known.get(`${plural}.${group}`);
    if (known === undefined) return [];
    return known.versions ??= rowsOf(known.definition, known.conversion, false)
      .concat(known.resources).sort(byName);
  }

  /** Changes whenever `custom` changes. */
  get generation(): number {
    return this.cache.lastChangeRevision;
  }

  #refresh(): void {
    if (this.#seen === this.generation) return;
    this.#seen = this.generation;
    const known = new Map<string, Known>();
    for (const object of this.cache.readable({ keyPrefix: this.cache.prefix })) {
      const definition = object as CustomResourceDefinition;
      const name = definition.metadata.name!;
      const before = this.#known.get(name);
      known.set(
        name,
        before?.definition === definition ? before : knownOf(definition),
      );
    }
    this.#known = known;
    this.#custom = [...known.values()].flatMap(({ resources }) => resources).sort(byName);
    this.#byPath = new Map(
      this.#custom.map((one) => [`${one.group}/${one.version}/${one.plural}`, one]),
    );
  }
}

function knownOf(definition: CustomResourceDefinition): Known {
  const conversion = new DefinitionConversion(definition);
  return { definition, conversion, resources: rowsOf(definition, conversion) };
}

function byName(a: Resource, b: Resource): number {
  if (a.group !== b.group) return a.group < b.group ? -1 : 1;
  const order = compareVersions(a.version, b.version);
  return order !== 0 ? order : a.plural < b.plural ? -1 : 1;
}

const VERSION = /^v(\d+)(?:(alpha|beta)(\d+))?$/;
const LEVELS = ["alpha", "beta", undefined];

/** Stable versions first, beginning with the newest; other names last, in alphabetical order. */
export function compareVersions(a: string, b: string): number {
  const left = VERSION.exec(a);
  const right = VERSION.exec(b);
  if (left === null || right === null) {
    if (left !== null || right !== null) return left === null ? 1 : -1;
    return a < b ? -1 : a > b ? 1 : 0;
  }
  return LEVELS.indexOf(right[2]) - LEVELS.indexOf(left[2]) ||
    Number(right[1]) - Number(left[1]) || Number(right[3] ?? 0) - Number(left[3] ?? 0);
}
