/** PURE. The seeded history of one operator's CustomResourceDefinition. */
import type { SimRandom } from "../../sim/world/random.ts";
import type { Json } from "../peer.ts";

export type Version = "v1" | "v2";

export interface Release {
  /** The change from the previous release. */
  readonly change: string;
  readonly versions: readonly Version[];
  readonly served: readonly Version[];
  readonly storage: Version;
  /** True if v2 has other names for some fields, and a webhook converts. */
  readonly hasWebhook: boolean;
  /** The default of `spec.level`, by version. */
  readonly level: Readonly<Partial<Record<Version, number>>>;
  /** The default of a field of list items. */
  readonly weight?: number;
  /** The lists and maps that are atomic. */
  readonly atomic: readonly string[];
  readonly hasLegacy: boolean;
}

/** The names that differ in v2 if a webhook converts. */
const RENAMED: Readonly<Record<string, string>> = {
  size: "replicas",
  items: "parts",
  ready: "available",
};
const COLLECTIONS = ["options", "limits", "tags", "items"];

/** @param field its name in v1 */
export function nameIn(release: Release, version: Version, field: string): string {
  return release.hasWebhook && version === "v2" ? RENAMED[field] ?? field : field;
}

/** The conversion webhook. */
export function converted(object: Json, apiVersion: string): Json {
  const pairs = Object.entries(RENAMED);
  const names = new Map(apiVersion.endsWith("/v2") ? pairs : pairs.map(([a, b]) => [b, a]));
  const made = { ...object, apiVersion };
  for (const part of ["spec", "status"].filter((name) => object[name])) {
    made[part] = Object.fromEntries(
      Object.entries(object[part]).map(([name, value]) => [names.get(name) ?? name, value]),
    );
  }
  return made;
}

/** An installation, the way from v1 to v2, and changes of the schema in between. */
export function releasesOf(random: SimRandom): Release[] {
  const releases: Release[] = [{
    change: "install",
    versions: ["v1"],
    served: ["v1"],
    storage: "v1",
    hasWebhook: false,
    level: {},
    atomic: COLLECTIONS.filter(() => random.nextInt(3) === 0),
    hasLegacy: true,
  }];
  const add = (next: Partial<Release>) => releases.push({ ...releases.at(-1)!, ...next });
  const changeSchema = (count: number) => {
    while (count-- > 0) add(schemaChange(random, releases.at(-1)!));
  };
  changeSchema(random.nextInt(2));
  const both: Version[] = ["v1", "v2"];
  add({ change: "add v2", versions: both, served: both, hasWebhook: random.nextInt(4) > 0 });
  changeSchema(1 + random.nextInt(3));
  add({ change: "store v2", storage: "v2" });
  changeSchema(1 + random.nextInt(2));
  add({ change: "migrate" });
  if (random.nextInt(3) > 0) add({ change: "stop serving v1", served: ["v2"] });
  if (random.nextInt(2) > 0) add({ change: "remove v1", versions: ["v2"], served: ["v2"] });
  return releases;
}

function schemaChange(random: SimRandom, { atomic, level }: Release): Partial<Release> {
  const value = () => random.pick([undefined, 5, 6, 7]);
  switch (random.nextInt(8)) {
    case 0:
      return { change: "apply again" };
    case 1:
      return { change: "remove a field", hasLegacy: false };
    case 2:
      return { change: "default in items", weight: value() };
    case 3:
      return { change: "default in one version", level: { ...level, v2: value() } };
    case 4: {
      const both = value();
      return { change: "default", level: { v1: both, v2: both } };
    }
    default: {
      const flipped = COLLECTIONS.filter(() => random.nextInt(2) === 0);
      const next = COLLECTIONS.filter((name) => atomic.includes(name) !== flipped.includes(name));
      return { change: `atomic: ${next}`, atomic: next };
    }
  }
}

const INTEGER = { type: "integer" };
const TEXT = { type: "string" };

/** @param mark the only valid value of `probe`, which shows that a server has this schema */
function schemaOf(release: Release, version: Version, mark: number): Json {
  const name = (field: string) => nameIn(release, version, field);
  const isAtomic = (field: string) => release.atomic.includes(field);
  const map = (field: string) => ({
    type: "object",
    "x-kubernetes-map-type": isAtomic(field) ? "atomic" : "granular",
  });
  const list = (field: string, type: string) => ({
    type: "array",
    "x-kubernetes-list-type": isAtomic(field) ? "atomic" : type,
  });
  const item = { name: TEXT, value: TEXT, weight: { ...INTEGER, default: release.weight } };
  const spec = {
    [name("size")]: INTEGER,
    level: { ...INTEGER, default: release.level[version] },
    legacy: release.hasLegacy ? TEXT : undefined,
    options: { ...map("options"), additionalProperties: TEXT },
    limits: { ...map("limits"), properties: { cpu: INTEGER, memory: INTEGER } },
    tags: { ...list("tags", "set"), items: TEXT },
    [name("items")]: {
      ...list("items", "map"),
      "x-kubernetes-list-map-keys": isAtomic("items") ? undefined : ["name"],
      items: { type: "object", required: ["name"], properties: item },
    },
  };
  return {
    type: "object",
    properties: {
      probe: { ...INTEGER, enum: [mark] },
      spec: { type: "object", properties: spec },
      status: { type: "object", properties: { [name("ready")]: INTEGER, phase: TEXT } },
    },
  };
}

export interface Installation {
  readonly group: string;
  readonly mark: number;
  readonly clientConfig: { readonly url: string; readonly caBundle: string };
}

export function definitionOf(release: Release, { group, mark, clientConfig }: Installation): Json {
  const versions = release.versions.map((version) => ({
    name: version,
    served: release.served.includes(version),
    storage: release.storage === version,
    schema: { openAPIV3Schema: schemaOf(release, version, mark) },
    subresources: {
      status: {},
      scale: {
        specReplicasPath: `.spec.${nameIn(release, version, "size")}`,
        statusReplicasPath: `.status.${nameIn(release, version, "ready")}`,
      },
    },
  }));
  const webhook = { conversionReviewVersions: ["v1"], clientConfig };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `pools.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { plural: "pools", kind: "Pool" },
      versions,
      conversion: release.hasWebhook ? { strategy: "Webhook", webhook } : { strategy: "None" },
    },
  };
}
