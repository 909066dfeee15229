/**
 * PURE. The ConfigMaps in `kube-system` that store which objects were applied from which file, one
 * for each file of each server.
 */
import { createHash } from "node:crypto";
import type { KubeObject } from "../../api/meta.ts";
import {
  type ManifestRecord,
  NO_RECORD,
  type ObjectReference,
  withDropped,
} from "./plan_manifests.ts";

export const LABEL = "balsa.dev/manifest";
const SLUG_LENGTH = 60;

/** A stored record, with its file and server. */
export interface StoredRecord {
  /** Name of the ConfigMap. */
  readonly name: string;
  /** Path below the manifests directory. */
  readonly file: string;
  /**
   * The server that has the file; empty = the only one; null = created before records contained the
   * server.
   */
  readonly server: string | null;
  readonly record: ManifestRecord;
}

/**
 * Unique for each file, for any characters in its path: `apps/web.yaml` ->
 * `manifest-apps-web-yaml-95a3a46b7a1a4b2c`.
 */
export function recordName(server: string, file: string): string {
  const slug = file.toLowerCase().replace(/[^a-z0-9]+/g, "-").slice(0, SLUG_LENGTH);
  const hash = createHash("sha256").update(`${server}\0${file}`).digest("hex").slice(0, 16);
  return `manifest-${slug}-${hash}`.replace(/--+/g, "-");
}

export function formatRecord(server: string, file: string, record: ManifestRecord): KubeObject {
  const { checksum, dropped, intended = [], objects, problem } = record;
  const name = recordName(server, file);
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace: "kube-system", labels: { [LABEL]: "true" } },
    data: {
      server,
      file,
      checksum,
      objects: JSON.stringify(objects),
      dropped: JSON.stringify(dropped),
      ...intended.length > 0 && { intended: JSON.stringify(intended) },
      problem,
    },
  } as KubeObject;
}

/** @returns null for a ConfigMap that is not such a record */
export function parseRecord({ data, metadata }: KubeObject): StoredRecord | null {
  const { checksum = "", file, problem = "", server = null, ...lists } = (data ?? {}) as Readonly<
    Record<string, string | undefined>
  >;
  if (file === undefined) return null;
  const objects = referencesIn(lists.objects);
  const dropped = referencesIn(lists.dropped);
  const intended = referencesIn(lists.intended) ?? [];
  const record = objects === null || dropped === null
    ? NO_RECORD
    : { checksum, objects, dropped, problem, ...intended.length > 0 && { intended } };
  return { name: metadata.name!, file, server, record };
}

function referencesIn(text = "[]"): readonly ObjectReference[] | null {
  try {
    const value: unknown = JSON.parse(text);
    return Array.isArray(value) && value.every(isReference) ? value : null;
  } catch {
    return null;
  }
}

function isReference(value: unknown): value is ObjectReference {
  const { apiVersion, kind, name, namespace } = (value ?? {}) as Partial<ObjectReference>;
  return [apiVersion, kind, name, namespace].every((field) => typeof field === "string");
}

/**
 * True if a server continues a record: its own ones, and those without a server's name if it has
 * the file.
 * @param server empty = the only one, which continues all
 */
export function isOwn(
  { file, server: owner }: StoredRecord,
  server: string,
  hasFile: (file: string) => boolean,
): boolean {
  return server === "" || owner === server || ((owner ?? "") === "" && hasFile(file));
}

/** Merges two records of one file: the newer one, with the objects of both. */
export function mergeRecords(newer: ManifestRecord, older: ManifestRecord): ManifestRecord {
  return withDropped(newer, [...older.objects, ...older.dropped]);
}
