/**
 * Decodes stored bytes as an object of the kind that their key names. Validates the types of
 * fields: other clients of the store can write anything, and components in this process rely on the
 * declared types.
 * Source: upstream decodes into Go's structs.
 */
import { sharedDocument, shareLeaves } from "../../api/field_documents.ts";
import type { KubeObject, ObjectMeta } from "../../api/meta.ts";
import { foldDeepParts, isDeeperThan, MAX_STORED_NESTING } from "../../api/nesting.ts";
import { isObject } from "../../api/patch/merge_patch.ts";
import type { Resource } from "../../api/resource.ts";
import { customResourceDefinitions, inStoredVersion, pods } from "../../api/resources.ts";
import { checkAs, checkDecoded } from "../../api/schema/strict.ts";
import { fillZeroValues } from "../../api/schema/zero_values.ts";
import { deepFreeze } from "../../api/json_values.ts";
import { parseExactJson } from "../../api/large_integers.ts";
import { formatResourceVersion, freezeStored, prefixOfKey, rowOfPrefix } from "../registry.ts";
import { SimilarReader } from "./similar_reading.ts";

const OBJECT_META = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta";

const decoder = new TextDecoder();

export interface ReadObject {
  readonly object: KubeObject;
  /** True if the bytes differ from the object: earlier releases omitted empty fields, or stored another version. */
  readonly isFilled: boolean;
  /** True if the bytes have another version than writes use, or lack defaults of a later Kubernetes. */
  readonly isConverted: boolean;
}

/** Reads pods that resemble the last one: in key order, those of a workload are adjacent. */
let similarPods: SimilarReader | null = null;

/** The last result for each of the values that several servers of this process read. */
const sharedReads = new WeakMap<Uint8Array, { revision: number; read: ReadObject | null } | null>();

/** Lets all readers of these bytes share one object, which is retained as long as they are. */
export function shareReading(value: Uint8Array): void {
  if (!sharedReads.has(value)) sharedReads.set(value, null);
}

/** Decodes bytes in advance, if their readers share the result. */
export function decodeShared(key: string, value: Uint8Array, revision: number): void {
  if (sharedReads.has(value)) readStored(key, value, revision);
}

/** @returns null for bytes that are not the JSON of an object of this kind */
export function readStored(key: string, value: Uint8Array, revision: number): ReadObject | null {
  const known = sharedReads.get(value);
  if (known?.revision === revision) return known.read;
  const read = known?.read
    ? atRevision(known.read, value, revision)
    : decodeStored(key, value, revision);
  if (known !== undefined) sharedReads.set(value, { revision, read });
  return read;
}

/** The result for the same bytes at another revision. */
function atRevision(read: ReadObject, value: Uint8Array, revision: number): ReadObject {
  const { metadata: given } = read.object;
  const metadata = STORED in given
    ? leaveManagedFields(given, value, revision)
    : Object.freeze({ ...given, resourceVersion: formatResourceVersion(revision) });
  return { ...read, object: Object.freeze({ ...read.object, metadata }) };
}

function decodeStored(key: string, value: Uint8Array, revision: number): ReadObject | null {
  try {
    const row = rowOfPrefix(prefixOfKey(key) ?? "");
    const similar = row === pods ? readSimilarPod(value, revision) : null;
    if (similar !== null) return { object: similar, isFilled: false, isConverted: false };
    const text = decoder.decode(value);
    const parsed = parseExactJson(text);
    if (!hasMetadata(parsed)) return null;
    // A text in place of a part of a schema would make the definition unreadable.
    const isFolded = text.length > 2 * MAX_STORED_NESTING && row !== customResourceDefinitions &&
      fold(parsed);
    const read = row === undefined ? parsed : converted(row, parsed);
    if (read === null) return null;
    // Custom objects are validated by schemas that are stored objects themselves, so only their
    // metadata is checked here.
    const checked = row === undefined
      ? checkDecoded(OBJECT_META, read.metadata)
      : checkAs(row, read);
    if (checked.kind === "error") return null;
    const isFilled = row !== undefined && (fillZeroValues(row.typeName, read) || read !== parsed) ||
      isFolded;
    const model = row === pods && !isFilled ? { ...read, metadata: { ...read.metadata } } : null;
    const isLean = read === parsed && !isFolded && read.metadata.managedFields !== undefined;
    if (isLean && !Object.hasOwn(read.metadata, "__proto__")) {
      read.metadata = leaveManagedFields(read.metadata, value, revision);
    }
    const object = freezeStored(read, revision);
    if (model !== null) similarPods = new SimilarReader(pods.typeName, model, value.length);
    const isConverted = row?.writtenVersion === undefined
      ? read !== parsed
      : parsed.apiVersion !== `${row.group}/${row.writtenVersion}`;
    return { object, isFilled, isConverted };
  } catch (error) {
    // Nesting that is too deep for the stack causes a RangeError.
    if (error instanceof SyntaxError || error instanceof RangeError) return null;
    throw error;
  }
}

const FOLDED_ANNOTATION = "balsa.dev/folded";

/**
 * Earlier releases stored objects that are too deep to be copied or encoded. As unreadable objects
 * they would break all lists of their resource.
 * @returns true if it has changed the object
 */
function fold(object: KubeObject): boolean {
  if (!isDeeperThan(object, MAX_STORED_NESTING)) return false;
  foldDeepParts(object);
  object.metadata.annotations = {
    ...object.metadata.annotations,
    [FOLDED_ANNOTATION]: `this object was nested more than ${MAX_STORED_NESTING} levels deep; ` +
      "its deepest parts were replaced with strings that contain their JSON",
  };
  return true;
}

function readSimilarPod(value: Uint8Array, revision: number): KubeObject | null {
  const reader = similarPods;
  similarPods = null;
  const pod: KubeObject | null = reader?.read(value) ?? null;
  if (pod === null || inStoredVersion(pods, pod) !== pod) return null;
  similarPods = reader;
  return Object.freeze({ ...pod, metadata: leaveManagedFields(pod.metadata, value, revision) });
}

/** @returns null if the object has another version and does not have the types of that one */
function converted(row: Resource, object: KubeObject): KubeObject | null {
  try {
    return inStoredVersion(row, object);
  } catch (error) {
    if (error instanceof TypeError) return null;
    throw error;
  }
}

/** Of metadata whose managed fields are parsed again from these bytes on request. */
const STORED = Symbol("stored");

interface LeanMetadata {
  readonly [STORED]: { readonly value: Uint8Array; managedFields: unknown };
}

/** One descriptor for all objects, so that they share a hidden class. */
const MANAGED_FIELDS = {
  enumerable: true,
  get(this: LeanMetadata): unknown {
    const stored = this[STORED];
    if (stored.managedFields === undefined) {
      const { metadata } = JSON.parse(decoder.decode(stored.value));
      // Tidies it, as it did when the object was read.
      checkDecoded(OBJECT_META, metadata);
      for (const entry of metadata.managedFields ?? []) {
        const fields = entry?.fieldsV1;
        if (!isObject(fields)) continue;
        entry.fieldsV1 = sharedDocument(JSON.stringify(fields), () => shareLeaves(fields));
      }
      stored.managedFields = deepFreeze(metadata.managedFields);
    }
    return stored.managedFields;
  },
};

/**
 * Managed fields take more memory than the rest of a pod, and only writes read them.
 * @returns frozen metadata that reads like the given one
 */
function leaveManagedFields(
  metadata: ObjectMeta,
  value: Uint8Array,
  revision: number,
): ObjectMeta {
  const lean: Record<string | symbol, unknown> = {};
  for (const name in metadata) {
    if (name === "managedFields") Object.defineProperty(lean, name, MANAGED_FIELDS);
    else lean[name] = deepFreeze(metadata[name as keyof ObjectMeta]);
  }
  lean.resourceVersion = formatResourceVersion(revision);
  // Not enumerable: copies have the managed fields themselves.
  if (STORED in metadata || metadata.managedFields !== undefined) {
    Object.defineProperty(lean, STORED, { value: { value, managedFields: undefined } });
  }
  return Object.freeze(lean) as ObjectMeta;
}

function hasMetadata(object: KubeObject | null): object is KubeObject {
  return typeof object?.metadata === "object" && object.metadata !== null;
}
