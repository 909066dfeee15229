/**
 * PURE. Plans which objects of the manifests directory to apply and which to delete. An object is
 * deleted only after no file has named it for some time; a file that was deleted leaves its
 * objects.
 */
import type { KubeObject } from "../../api/meta.ts";
import { releaseOf } from "../helm/helm_chart.ts";

export interface ObjectReference {
  readonly apiVersion: string;
  readonly kind: string;
  /** Empty for cluster-scoped kinds. */
  readonly namespace: string;
  readonly name: string;
  /** UID of the applied object; absent = not recorded. */
  readonly uid?: string;
  /** Of the applied version, for an object that runs once; absent = not recorded. */
  readonly checksum?: string;
  /** Warnings of the fields that its apply left out; absent = none. */
  readonly ignored?: readonly string[];
  /** With `ignored`: UID and generation of a custom resource's definition at that time. */
  readonly definition?: string;
  /** Of a HelmChart; absent = not recorded. */
  readonly chart?: ChartFacts;
  /** Why the files keep an object that none of them names. */
  readonly kept?: string;
  /** Why the last attempt to delete a dropped object has left it. */
  readonly obstacle?: string;
}

export interface ChartFacts {
  /** `NAMESPACE/NAME` */
  readonly release: string;
  readonly createdMillis: number;
  /** Since when this server's file names it. Another server can have created it long before. */
  readonly namedMillis?: number;
  /** Charts that had arrived until then have run next to this one while a file named it. */
  readonly peersUntilMillis?: number;
}

/** Stored record of a file. */
export interface ManifestRecord {
  /** Checksum of the last applied text; empty = it was not applied, or only partly. */
  readonly checksum: string;
  /** Objects applied from the file; if a text was not applied completely, also earlier ones. */
  readonly objects: readonly ObjectReference[];
  /** Objects that were removed from the file, and still exist. */
  readonly dropped: readonly ObjectReference[];
  /** New objects of the file, which a crash might have left unrecorded; absent = none. */
  readonly intended?: readonly ObjectReference[];
  /** The problem of the file; empty = none. */
  readonly problem: string;
}

export interface ManifestObject {
  /** First line of its document. */
  readonly line: number;
  readonly object: KubeObject;
  /** As in the text; the namespace of a cluster-scoped custom resource is unknown. */
  readonly reference: ObjectReference;
}

/** The content of a complete file. */
export interface ManifestFile {
  readonly checksum: string;
  readonly objects: readonly ManifestObject[];
  /** Identities of `objects`. */
  readonly named: ReadonlySet<string>;
  /** Why the rest of the text can't be parsed; empty = no problem. */
  readonly problem: string;
  /** The complete text if there is a problem, because it can contain more objects. */
  readonly text: string;
}

export type Files = ReadonlyMap<string, ManifestFile>;
export type Records = ReadonlyMap<string, ManifestRecord>;

export const NO_RECORD: ManifestRecord = {
  checksum: "",
  objects: [],
  dropped: [],
  problem: "",
};
export const CHART = "helm.cattle.io/HelmChart";
/** An object is deleted after it has been in no file for this time. */
export const PRUNE_MILLIS = 15_000;
/** The same for objects whose deletion also deletes data that files don't contain. */
const PRUNE_WITH_DATA_MILLIS = 120_000;
const WITH_DATA: ReadonlySet<string> = new Set([
  "/Namespace",
  "/PersistentVolume",
  "/PersistentVolumeClaim",
  CHART,
  "apiextensions.k8s.io/CustomResourceDefinition",
]);

/** Identifies an object independently of the API version. */
export function identityOf(
  { apiVersion, kind, name, namespace }: ObjectReference,
): string {
  return JSON.stringify([groupOf(apiVersion), kind, namespace, name]);
}

/** `KIND NAMESPACE/NAME` */
export function formatReference(
  { kind, name, namespace }: Omit<ObjectReference, "apiVersion">,
): string {
  return `${kind} ${namespace === "" ? "" : `${namespace}/`}${name}`;
}

export function typeOf({ apiVersion = "", kind = "" }: Partial<ObjectReference>): string {
  return `${groupOf(apiVersion)}/${kind}`;
}

/** Time without a file after which an object is deleted, in milliseconds. */
export function pruneMillis(reference: ObjectReference, files: Files): number {
  const hasRelease = ({ object, reference: other }: ManifestObject) =>
    typeOf(other) === CHART &&
    releaseOf({ metadata: other, spec: object.spec }) === reference.chart?.release;
  const isMovedChart = reference.chart !== undefined &&
    [...files.values()].some(({ objects }) => objects.some(hasRelease));
  return WITH_DATA.has(typeOf(reference)) && !isMovedChart ? PRUNE_WITH_DATA_MILLIS : PRUNE_MILLIS;
}

function groupOf(apiVersion: string): string {
  return apiVersion.includes("/") ? apiVersion.split("/")[0] : "";
}

/**
 * Possible identities of the object in records: some tools write a namespace for cluster-scoped
 * kinds.
 */
export function identitiesOf(reference: ObjectReference): readonly string[] {
  return [identityOf(reference), identityOf({ ...reference, namespace: "" })];
}

/**
 * The unfinished objects of a text that was applied before.
 * @param isDue whether the object was rejected, or no longer exists in the cluster
 */
export function objectsToApply(
  file: ManifestFile,
  record: ManifestRecord,
  isDue: (one: ManifestObject) => boolean,
): readonly ManifestObject[] {
  const recorded = new Set(record.objects.map(identityOf));
  return file.objects.filter((one) =>
    !identitiesOf(one.reference).some((identity) => recorded.has(identity)) || isDue(one)
  );
}

/** The record, with those objects of the file as `intended` that it does not have yet. */
export function withIntended(record: ManifestRecord, file: ManifestFile): ManifestRecord {
  const intended = objectsToApply(file, record, () => false).map(({ reference }) => reference);
  return { ...record, intended: intended.filter(({ name }) => name !== "") };
}

/** The record of a file after some of its objects were applied. */
export function recordOf(
  file: ManifestFile,
  before: ManifestRecord,
  { applied, problems }: {
    readonly applied: readonly ObjectReference[];
    readonly problems: readonly string[];
  },
): ManifestRecord {
  const all = new Map([...before.objects, ...before.dropped].map((one) => [identityOf(one), one]));
  for (const one of applied) all.set(identityOf(one), withPeersOf(all.get(identityOf(one)), one));
  const objects = [...all.values()];
  // Objects of a file with problems are kept: the corrected file can contain them again.
  if (problems.length > 0) {
    return { checksum: "", objects, dropped: [], problem: problems.join("\n") };
  }
  const isNamed = (one: ObjectReference) => file.named.has(identityOf(one));
  return {
    checksum: file.checksum,
    objects: objects.filter(isNamed),
    dropped: objects.filter((one) => !isNamed(one)),
    problem: "",
  };
}

function withPeersOf(old: ObjectReference | undefined, now: ObjectReference): ObjectReference {
  return now.chart && old?.chart ? { ...now, chart: { ...old.chart, ...now.chart } } : now;
}

/** The record without some objects. */
export function withoutObjects(
  record: ManifestRecord,
  identities: ReadonlySet<string>,
): ManifestRecord {
  const isKept = (one: ObjectReference) => !identities.has(identityOf(one));
  const { dropped, objects } = record;
  return { ...record, objects: objects.filter(isKept), dropped: dropped.filter(isKept) };
}

/** The record, with objects that were removed from another file. */
export function withDropped(
  record: ManifestRecord,
  dropped: readonly ObjectReference[],
): ManifestRecord {
  const known = new Set([...record.objects, ...record.dropped].map(identityOf));
  const isNew = (one: ObjectReference) => !known.has(identityOf(one));
  return { ...record, dropped: [...record.dropped, ...dropped.filter(isNew)] };
}

export interface Dropped {
  /** The file whose record contains the object. */
  readonly file: string;
  readonly reference: ObjectReference;
  /** Files that contain it now; empty = none. */
  readonly namedBy: readonly string[];
}

/** Objects that were removed from existing files after they had been applied. */
export function droppedObjects(files: Files, records: Records): readonly Dropped[] {
  return [...files].flatMap(([file, { checksum }]) => {
    const record = records.get(file) ?? NO_RECORD;
    if (record.checksum !== checksum) return [];
    return record.dropped.map((reference) => ({
      file,
      reference,
      namedBy: filesNaming(reference, files),
    }));
  });
}

export function filesNaming(reference: ObjectReference, files: Files): readonly string[] {
  const identity = identityOf(reference);
  return [...files].filter(([, { named }]) => named.has(identity)).map(([file]) => file).sort();
}

/** A file that needs the object, or might contain it in the part that can't be parsed. */
export function fileNeeding(reference: ObjectReference, files: Files): string | undefined {
  const { name } = reference;
  const isNamespace = typeOf(reference) === "/Namespace";
  return [...files].find(([, { objects, problem, text }]) =>
    (problem !== "" && hasWord(text, name)) ||
    (isNamespace && objects.some(({ reference }) => reference.namespace === name))
  )?.[0];
}

function hasWord(text: string, word: string): boolean {
  return text.includes(word) && text.split(/[^\w.:-]+/).includes(word);
}

/**
 * Objects to delete: no file contains them, and each record with them belongs to a file from which
 * they were removed. Objects of a deleted file, or of another server's file, are never deleted.
 */
export function unnamedObjects(
  files: Files,
  records: readonly ManifestRecord[],
  dropped: readonly Dropped[],
): readonly ObjectReference[] {
  const drops = new Map<string, number>();
  for (const { namedBy, reference } of dropped) {
    const identity = identityOf(reference);
    if (namedBy.length === 0) drops.set(identity, (drops.get(identity) ?? 0) + 1);
  }
  if (drops.size === 0) return [];
  const holders = new Map<string, number>();
  const held = records.flatMap(({ dropped, objects }) => [...dropped, ...objects]);
  for (const identity of held.map(identityOf)) {
    holders.set(identity, (holders.get(identity) ?? 0) + 1);
  }
  const found = new Map(dropped.map(({ reference }) => [identityOf(reference), reference]));
  return [...found].filter(([identity, reference]) =>
    drops.get(identity) === holders.get(identity) && fileNeeding(reference, files) === undefined
  ).map(([, reference]) => reference);
}

/**
 * Time since which each of these objects has been in no file.
 * @param before the result of the last poll
 */
export function unnamedSince(
  unnamed: readonly ObjectReference[],
  before: ReadonlyMap<string, number>,
  nowMillis: number,
): Map<string, number> {
  return new Map(unnamed.map((reference) => {
    const identity = identityOf(reference);
    return [identity, before.get(identity) ?? nowMillis];
  }));
}

/** Objects that run once: after a later deletion, they are not created again. */
export function runsOnce({ apiVersion, kind, spec }: KubeObject): boolean {
  switch (typeOf({ apiVersion, kind })) {
    case "/Event":
    case "batch/Job":
    case "certificates.k8s.io/CertificateSigningRequest":
    case "events.k8s.io/Event":
      return true;
    case "/Pod":
      return ["Never", "OnFailure"].includes(spec?.restartPolicy);
    default:
      return false;
  }
}

/**
 * Finds the record that shows that this version of an object that runs once was created before,
 * from any file.
 * @param wanted with its checksum, and the UID of the object in the cluster if there is one
 */
export function findRun(
  wanted: ObjectReference,
  file: ManifestFile,
  records: readonly ManifestRecord[],
): ObjectReference | undefined {
  const identity = identityOf(wanted);
  return records.flatMap(({ checksum, dropped, objects }) => {
    // 1.2.0 and earlier record only the file's checksum, and none if it has a problem.
    const isSameText = checksum === file.checksum || (checksum === "" && wanted.uid === undefined);
    return [...objects, ...dropped].filter((one) =>
      one.name === wanted.name && identityOf(one) === identity &&
      (wanted.uid === undefined || wanted.uid === one.uid) &&
      (one.checksum === undefined ? isSameText : one.checksum === wanted.checksum)
    );
  })[0];
}

/** Whether a file of the directory contains manifests; a file NAME.skip next to it excludes it. */
export function manifestsAmong(paths: readonly string[]): readonly string[] {
  const all = new Set(paths);
  return paths.filter((path) =>
    /\.(ya?ml|json)$/i.test(path) && !isHidden(path) && !all.has(`${path}.skip`)
  ).sort();
}

/**
 * Editors and file managers create such files next to their documents: `.#app.yaml`, `._app.yaml`.
 */
export function isHidden(path: string): boolean {
  return path.split("/").some((name) => name.startsWith("."));
}
