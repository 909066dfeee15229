/** PURE. The record of a file: which objects the cluster has applied from it. */
import { createHash } from "node:crypto";
import type { ObjectReference } from "./object_reference.ts";

/** An object of a file. */
export interface Entry extends ObjectReference {
  readonly uid?: string;
  /** Of the applied version; absent = not recorded. */
  readonly checksum?: string;
  /** It is not applied yet, unless a crash has prevented recording that. */
  readonly isIntended?: boolean;
  /** The file no longer names it. */
  readonly isRemoved?: boolean;
  /** Why it stays although the file does not name it. */
  readonly kept?: string;
}

/** The records that the servers had for a file up to 1.5.0. */
export interface Inheritance {
  /** The store's revision at the last change of one of them. */
  readonly revision: number;
  /** The checksums of the texts that the servers had applied. */
  readonly checksums: readonly string[];
  /** The checksums of the records themselves, each of which is imported once. */
  readonly digests: readonly string[];
}

export interface ManifestRecord {
  /** Of the file's text; empty = it is not applied, or only partly. */
  readonly checksum: string;
  readonly entries: readonly Entry[];
  /** The problem of the file; empty = none. */
  readonly problem: string;
  /** The types of which removed objects are deleted in spite of the problem; absent = none. */
  readonly removable?: readonly string[];
  readonly inherited?: Inheritance;
}

/** The records by the paths of their files. */
export type Records = ReadonlyMap<string, ManifestRecord>;

export const NO_RECORD: ManifestRecord = { checksum: "", entries: [], problem: "" };

export function checksumOf(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

export function entriesOf(records: Records): readonly Entry[] {
  return [...records.values()].flatMap(({ entries }) => entries);
}
