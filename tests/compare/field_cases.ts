/**
 * One case per kind: its smallest valid object with every field changed alone, or with several
 * changed at random, created or written over an existing object as a dry run.
 */
import { parse } from "yaml";
import type { Resource } from "../../agents/api/resource.ts";
import { findKind } from "../../agents/api/resources.ts";
import { SimRandom } from "../sim/world/random.ts";
import { hasEarlierVersion } from "./earlier_versions.ts";
import { describeChange, fieldsOf, type FieldValues, schemaOfKind, withValue } from "./fields.ts";
import type { Json, Peers } from "./peer.ts";
import type { Case } from "./play.ts";
import type { Session } from "./session.ts";

const LEAST = new URL("least_objects.yaml", import.meta.url);
const NEWEST = new URL("newest_objects.yaml", import.meta.url);
const RICH = new URL("../support/objects.yaml", import.meta.url);
const MAX_CHANGES = 6;
const REQUESTS_AT_ONCE = 32;
/** Names of objects that have none in their file: suites can run at the same time. */
const NAMES = { least: "least", rich: "rich", dryRun: "new" } as const;

const AFFECTING = ["priorityclasses", "storageclasses", "ingressclasses", "apiservices"];

/** Controllers would keep writing to these if they had work to do. */
const IDLE: Readonly<Record<string, FieldValues>> = {
  pods: { path: ["spec", "nodeSelector"], values: [{ never: "there" }] },
  jobs: { path: ["spec", "suspend"], values: [true] },
  cronjobs: { path: ["spec", "suspend"], values: [true] },
  deployments: { path: ["spec", "replicas"], values: [0] },
  replicasets: { path: ["spec", "replicas"], values: [0] },
  statefulsets: { path: ["spec", "replicas"], values: [0] },
  replicationcontrollers: { path: ["spec", "replicas"], values: [0] },
  daemonsets: { path: ["spec", "template", "spec", "nodeSelector"], values: [{ never: "there" }] },
};

export interface LeastObject {
  readonly row: Resource;
  /** `pods`, `apps/v1/deployments` */
  readonly place: string;
  readonly object: Json;
}

interface Change {
  readonly label: string;
  readonly apply: (object: Json) => Json;
}

export async function leastObjects(): Promise<LeastObject[]> {
  return await objectsOf(LEAST, NAMES.least);
}

/** The smallest objects of all kinds that both servers have. */
export async function sharedObjects({ kubernetes }: Peers): Promise<LeastObject[]> {
  const newest = kubernetes.isEarlier ? [] : await objectsOf(NEWEST, NAMES.least);
  return [...await leastObjects(), ...newest];
}

/** The objects of `tests/support/objects.yaml`. */
export async function richObjects(): Promise<LeastObject[]> {
  return await objectsOf(RICH, NAMES.rich);
}

async function objectsOf(file: URL, name: string): Promise<LeastObject[]> {
  return parse(await Deno.readTextFile(file)).map((object: Json) => {
    const [version, group = ""] = object.apiVersion.split("/").reverse();
    const row = findKind(group, version, object.kind);
    if (row === undefined) throw new Error(`no resource for ${object.apiVersion} ${object.kind}`);
    const metadata = { name, ...object.metadata };
    return {
      row,
      place: group === "" ? row.plural : `${group}/${version}/${row.plural}`,
      object: { ...object, metadata },
    };
  });
}

export interface FieldOptions {
  /** Several fields at once, this many times per kind; 0 = each field alone. */
  readonly mixed: number;
  readonly seed: number;
  readonly isUpdate: boolean;
  /** Null in the place of other values. */
  readonly isNull: boolean;
}

/** The fields are those in the OpenAPI documents of Kubernetes, or Balsa's for a newer kind. */
export async function fieldCases(peers: Peers, options: FieldOptions): Promise<Case[]> {
  const documents = new Map<string, Json>();
  const cases: Case[] = [];
  for (const least of await sharedObjects(peers)) {
    const { group, version, plural, namespaced } = least.row;
    const root = group === "" ? `/api/${version}` : `/apis/${group}/${version}`;
    const isRewritten = peers.kubernetes.isEarlier && hasEarlierVersion(`${root}/${plural}`);
    const peer = isRewritten ? peers.balsa : peers.kubernetes;
    const document = documents.get(peer.name + root) ??
      (await peer.send("GET", `/openapi/v3${root}`)).json;
    documents.set(peer.name + root, document);
    const scope = namespaced ? "/namespaces/{namespace}" : "";
    const schema = schemaOfKind(document, `${root}${scope}/${plural}`);
    if (schema === null) throw new Error(`the OpenAPI document of ${root} has no ${plural}`);
    const fields = fieldsOf(schema, document.components.schemas);
    const changes = changesOf(options.isNull ? fields.map(asNull) : fields, least, options);
    cases.push(caseOf(least, changes, options.isUpdate));
  }
  return cases;
}

function asNull({ path, values }: FieldValues): FieldValues {
  return { path, values: values.some(Array.isArray) ? [null, [null]] : [null] };
}

function changesOf(
  fields: readonly FieldValues[],
  least: LeastObject,
  { mixed, seed }: FieldOptions,
): Change[] {
  if (mixed === 0) {
    return fields.flatMap(({ path, values }) =>
      values.map((value) => ({
        label: describeChange(path, value),
        apply: (object: Json) => withValue(object, path, value),
      }))
    );
  }
  const random = SimRandom.stream(seed, least.place);
  return Array.from({ length: mixed }, () => {
    const chosen = Array.from({ length: 2 + random.nextInt(MAX_CHANGES - 1) }, () => {
      const { path, values } = random.pick(fields);
      return { path, value: random.pick(values) };
    });
    return {
      label: chosen.map(({ path, value }) => describeChange(path, value)).join("; "),
      apply: (object: Json) =>
        chosen.reduce((changed, { path, value }) => withValue(changed, path, value), object),
    };
  });
}

/**
 * Each object of `tests/support/objects.yaml`, which has most fields of its kind, with every field
 * missing, empty or out of range in turn.
 */
export async function richCases(isUpdate: boolean): Promise<Case[]> {
  const counts = new Map<string, number>();
  return (await richObjects()).map((shared) => {
    const count = (counts.get(shared.place) ?? 0) + 1;
    counts.set(shared.place, count);
    // Several objects of a cluster-scoped kind can exist at the same time.
    const isNamed = !isUpdate || shared.object.metadata.name !== NAMES.rich;
    const name = `${NAMES.rich}-${count}`;
    const object = isNamed ? shared.object : withValue(shared.object, ["metadata", "name"], name);
    const rich = { ...shared, object };
    const changes = [
      { label: "unchanged", apply: (object: Json) => object },
      ...faultsIn(rich.object),
    ];
    return { ...caseOf(rich, changes, isUpdate), name: `${rich.place}#${count}` };
  });
}

const TEXTS = ["", "Bad_Value!", "a".repeat(300), "x/y", "-1"];
const NUMBERS = [0, -1, 70_000, 2 ** 31 - 1];

function faultsIn(object: Json): Change[] {
  return [...placesIn(object)].flatMap((path) => {
    const value = path.reduce<Json>((part, name) => part[name], object);
    return [undefined, ...faultyValues(value)].map((other) => ({
      label: describeChange(path, other).slice(0, 200),
      apply: (base: Json) => withValue(base, path, other),
    }));
  });
}

function faultyValues(value: Json): readonly Json[] {
  if (typeof value === "string") return TEXTS;
  if (typeof value === "number") return NUMBERS;
  if (typeof value === "boolean") return [!value];
  return Array.isArray(value) ? [[], [...value, value[0]], [{}]] : [{}];
}

function* placesIn(
  value: Json,
  path: readonly (string | number)[] = [],
): Generator<readonly (string | number)[]> {
  if (path.length > 0 && !["apiVersion", "kind", "metadata"].includes(String(path[0]))) yield path;
  if (typeof value !== "object" || value === null) return;
  for (const name of Object.keys(value)) {
    yield* placesIn(value[name], [...path, Array.isArray(value) ? Number(name) : name]);
  }
}

function caseOf(least: LeastObject, changes: readonly Change[], isUpdate: boolean): Case {
  const { place, object } = least;
  return {
    name: place,
    leavesNothing: true,
    runsAlone: isUpdate && affectsOthers(least),
    run: isUpdate ? (session) => updateEach(session, least, changes) : async (session) => {
      const { name } = object.metadata;
      const isNamed = name !== NAMES.least && name !== NAMES.rich;
      const unique = isNamed ? object : withValue(object, ["metadata", "name"], NAMES.dryRun);
      await sendEach(session, changes, async ({ label, apply }) => {
        await session.send("POST", `${place}?dryRun=All`, { body: apply(unique), label });
      });
    },
  };
}

/** True for kinds whose objects take part in the admission of other objects. */
export function affectsOthers({ row }: Pick<LeastObject, "row">): boolean {
  return row.group === "admissionregistration.k8s.io" || AFFECTING.includes(row.plural);
}

/** The object without work for controllers. */
export function idle({ row, object }: Pick<LeastObject, "row" | "object">): Json {
  const change = IDLE[row.plural];
  return change === undefined ? object : withValue(object, change.path, change.values[0]);
}

/** Sends dry runs, several at once, and records their steps in the order of the changes. */
async function sendEach(
  session: Session,
  changes: readonly Change[],
  send: (change: Change) => Promise<void>,
): Promise<void> {
  const first = session.steps.length;
  const waiting = changes.filter(({ label }) => session.wants(label));
  const work = async () => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) await send(next);
  };
  await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, work));
  const order = new Map(changes.map(({ label }, index) => [label, index]));
  const steps = session.steps.splice(first);
  steps.sort((left, right) => order.get(left.label)! - order.get(right.label)!);
  session.steps.push(...steps);
}

async function updateEach(
  session: Session,
  { place, object, row }: LeastObject,
  changes: readonly Change[],
): Promise<void> {
  const labelled = withValue(object, ["metadata", "labels"], { compared: "yes" });
  const body = idle({ row, object: labelled });
  const target = `${place}/${object.metadata.name}`;
  await session.send("POST", place, { body, label: "create" });
  const version = async () => (await session.read(target))?.metadata?.resourceVersion;
  await session.rest(version, 700, 10_000);
  // Dry runs do not change the object: it is read again only after a conflict with a controller.
  let current = await session.read(target);
  await sendEach(session, changes, async ({ label, apply }) => {
    const remake = async () => {
      current = await session.read(target);
      return apply(current);
    };
    await session.send("PUT", `${target}?dryRun=All`, { body: apply(current), remake, label });
  });
  await session.send("DELETE", `${target}?gracePeriodSeconds=0`, { isQuiet: true });
}
