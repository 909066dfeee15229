/**
 * A cluster in an etcd snapshot or in exported YAML, with the same list function as a live cluster.
 */
import type { KubeList, KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { decodeObject, hasMagic } from "../../api/schema/protobuf.ts";
import { objectsIn } from "../../api/text/manifest_objects.ts";
import { fileProblem } from "../../machine/text_file.ts";
import { StartupError } from "../../machine/startup_error.ts";
import type { Client } from "../../client/client.ts";
import { readLatestValues, type SnapshotValue } from "../../../store/mod.ts";
import { parseExactJson } from "../../api/large_integers.ts";
import type { ManifestFile } from "./traces/manifests.ts";
import type { SkippedRow } from "./workload.ts";

export interface SavedCluster {
  readonly client: Pick<Client, "list">;
  /** Their line numbers are revisions. */
  readonly skipped: readonly SkippedRow[];
}

/** Frequent objects that are irrelevant to scheduling. */
const LEFT_OUT = /\/(events|leases|secrets|configmaps|endpointslices|managedfields)\//;
/** The simulation needs these objects; unreadable objects of other kinds are ignored. */
const NEEDED = /\/(pods|minions)\//;
/** Prefix of values that the API server encrypted. */
const SEALED = /^k8s:enc:/;

/**
 * Opens an etcd snapshot.
 * Errors: throws StartupError.
 */
export function openSavedCluster(path: string): SavedCluster {
  const { revision, objects, skipped } = readSnapshotObjects(path);
  return { skipped, client: listingOf(objects, revision) };
}

/**
 * The objects of an etcd snapshot, without Secrets.
 * Errors: throws StartupError.
 */
export function readSnapshotObjects(path: string): {
  readonly revision: number;
  readonly objects: readonly KubeObject[];
  readonly skipped: readonly SkippedRow[];
} {
  const skipped: SkippedRow[] = [];
  const { revision, values } = readValues(path);
  const objects = values.flatMap((stored) => {
    const read = readObject(stored);
    if (!("reason" in read)) return [read.object];
    const { key, revision: line } = stored;
    if (NEEDED.test(key)) skipped.push({ file: `${path}: ${key}`, line, reason: read.reason });
    return [];
  });
  return { revision, objects, skipped };
}

/**
 * Opens the output of `kubectl get -o yaml`.
 * Errors: throws StartupError, SyntaxError.
 */
export function openExportedCluster(files: readonly ManifestFile[]): SavedCluster {
  const objects = files.flatMap(({ name, text }) =>
    [...objectsIn(name, text)].map(({ object }) => object)
  );
  if (objects.some(({ kind }) => kind === "Node")) {
    return { skipped: [], client: listingOf(objects, 1) };
  }
  const names = files.map(({ name }) => name).join(", ");
  const hint = "save a cluster with kubectl get nodes,pods,pvc,pv,storageclasses -A -o yaml";
  throw new StartupError(`--manifests ${names}: they contain no Node`, hint);
}

function listingOf(objects: readonly KubeObject[], revision: number): SavedCluster["client"] {
  const byKind = Map.groupBy(objects, (object) => `${groupOf(object)}/${object.kind}`);
  return {
    list: <T extends KubeObject>({ group, version, kind }: Resource) => {
      const list: KubeList<T> = {
        apiVersion: group === "" ? version : `${group}/${version}`,
        kind: `${kind}List`,
        metadata: { resourceVersion: String(revision) },
        items: (byKind.get(`${group}/${kind}`) ?? []) as T[],
      };
      return Promise.resolve(list);
    },
  };
}

function readValues(path: string): ReturnType<typeof readLatestValues> {
  try {
    return readLatestValues(path, (key) => !LEFT_OUT.test(key));
  } catch (error) {
    const reason = fileProblem(error as Error);
    throw new StartupError(
      `--snapshot ${path}: ${reason}`,
      "create one with etcdctl snapshot save, or from a snapshot of Balsa with balsa snapshot extract",
    );
  }
}

function readObject(
  { value, revision }: SnapshotValue,
): { readonly object: KubeObject } | { readonly reason: string } {
  const decoded = hasMagic(value) ? decodeObject(value) : parseJson(value);
  if (decoded.kind === "malformed") return { reason: decoded.message };
  const object = decoded.value as unknown as KubeObject;
  const metadata = { ...object.metadata, resourceVersion: String(revision) };
  return { object: { ...object, metadata } };
}

function parseJson(
  value: Uint8Array,
): { readonly kind: "ok"; readonly value: unknown } | {
  readonly kind: "malformed";
  readonly message: string;
} {
  const text = new TextDecoder().decode(value);
  if (SEALED.test(text)) return { kind: "malformed", message: "the object is encrypted" };
  try {
    const object = parseExactJson(text);
    if (typeof object?.kind === "string" && typeof object.metadata === "object") {
      return { kind: "ok", value: object };
    }
  } catch {
    // Reported below.
  }
  return { kind: "malformed", message: "this is not a Kubernetes object" };
}

function groupOf({ apiVersion = "" }: KubeObject): string {
  return apiVersion.includes("/") ? apiVersion.split("/")[0] : "";
}
