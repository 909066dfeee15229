/**
 * Changes the encoding of stored objects. It writes to the store directly, as the recovery of
 * encrypted values does: admission could reject an update, and an update would renew an Event.
 */
import type { KeyValue, Store } from "../../../store/mod.ts";
import { copyJson } from "../../api/json_values.ts";
import { resources } from "../../api/resources.ts";
import { hasMagic } from "../../api/schema/protobuf.ts";
import { encodeStored } from "../cache/stored_bytes.ts";
import { readStored } from "../cache/stored_reading.ts";
import { prefixOf } from "../cache/lookup.ts";
import {
  decodeKey,
  encodeKey,
  encodePrefixEnd,
  isEncrypted,
  REGISTRY_ROOT,
  unreadable,
} from "../registry.ts";
import { expectKind, readValue } from "../storage/follow_key.ts";
import { isUnchanged, type StoredRecord, VERSION_KEY } from "./record.ts";

/**
 * Releases up to 0.4.0 know no storage version, but exit if they can't decode this object. It is
 * the first one to become protobuf, and the last one to become JSON again.
 */
export const FENCE_KEY = `${REGISTRY_ROOT}namespaces/kube-system`;

const PAGE = 64;
const PREFIXES = new Set(resources.map(prefixOf));

/** Errors: rejects if the store does not respond. */
export async function writeFence(store: Store, record: StoredRecord): Promise<void> {
  for (;;) {
    const { kv } = await readValue(store, FENCE_KEY);
    if (kv === undefined || hasMagic(kv.value) || !await isCurrent(store, record)) return;
    const problem = await rewrite(store, record, kv, "protobuf");
    if (problem !== null) throw new Error(problem);
  }
}

/**
 * No server must write protobuf meanwhile, so an object that has changed needs no second attempt.
 * Ends early if the record changes.
 * @returns why some values remain; undefined = none does
 * Errors: rejects if the store does not respond.
 */
export async function rewriteAsJson(
  store: Store,
  record: StoredRecord,
): Promise<string | undefined> {
  const problems: string[] = [];
  const convert = async (kv: KeyValue) => {
    if (!isNewer(kv)) return;
    const problem = await rewrite(store, record, kv, "json");
    if (problem !== null) problems.push(problem);
  };
  for (const prefix of PREFIXES) {
    for await (const page of pagesOf(store, prefix)) {
      if (!await isCurrent(store, record)) return undefined;
      await Promise.all(page.filter(({ key }) => decodeKey(key) !== FENCE_KEY).map(convert));
    }
  }
  const { kv: fence } = await readValue(store, FENCE_KEY);
  if (fence !== undefined && problems.length === 0) await convert(fence);
  if (problems.length === 0) return undefined;
  return `objects that can't be rewritten as JSON: ${problems.length}; the first: ${problems[0]}`;
}

/** True if an earlier release might not read it, such as kube-apiserver's JSON of another version. */
function isNewer({ key, modRevision, value }: KeyValue): boolean {
  if (hasMagic(value) || isEncrypted(value)) return true;
  return readStored(decodeKey(key), value, modRevision)?.isConverted ?? false;
}

async function isCurrent(store: Store, { modRevision }: StoredRecord): Promise<boolean> {
  return ((await readValue(store, VERSION_KEY)).kv?.modRevision ?? 0) === modRevision;
}

export async function* pagesOf(store: Store, prefix: string): AsyncGenerator<readonly KeyValue[]> {
  const rangeEnd = encodePrefixEnd(prefix);
  for (let key = encodeKey(prefix);;) {
    const response = await store.range({ kind: "range", key, rangeEnd, limit: PAGE });
    const { kvs, more } = expectKind(response, "range");
    if (kvs.length > 0) yield kvs;
    if (!more) return;
    key = Uint8Array.of(...kvs.at(-1)!.key, 0);
  }
}

/** Writes nothing if the object or the record has changed. @returns null, or why it is impossible */
async function rewrite(
  store: Store,
  record: StoredRecord,
  { key, lease, modRevision, value: old }: KeyValue,
  encoding: "json" | "protobuf",
): Promise<string | null> {
  const name = decodeKey(key);
  const read = readStored(name, old, modRevision);
  if (read === null) return unreadable({ key: name, value: old }).message;
  const value = encodeStored(copyJson(read.object), encoding === "protobuf");
  const response = await store.txn({
    kind: "txn",
    compare: [{ key, target: "mod", result: "equal", value: modRevision }, isUnchanged(record)],
    success: [{ kind: "put", key, value, lease }],
    failure: [],
  });
  if (response.kind === "requestTooLarge") return `${name} is too large for the store`;
  if (response.kind === "noSpace") return `the store has no space for ${name}`;
  expectKind(response, "txn");
  return null;
}
