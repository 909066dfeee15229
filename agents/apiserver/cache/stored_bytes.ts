/**
 * Canonical stored bytes of an object, put together from as many known bytes as there are. Bytes
 * are reused only for parts that the draft shares with that version.
 */
import { documentText } from "../../api/field_documents.ts";
import type { KubeObject } from "../../api/meta.ts";
import { isObject } from "../../api/patch/merge_patch.ts";
import { inWrittenVersion } from "../../api/resources.ts";
import { joinBytes } from "../../../store/base/join_bytes.ts";
import { encodeUtf8 } from "../../api/text/utf8.ts";

/** Offsets of the commas before the members' names. The status is last. */
export interface Layout {
  readonly specAt: number;
  /** Offset of the closing brace if there is no status. */
  readonly statusAt: number;
}

export interface StoredBytes {
  readonly value: Uint8Array;
  /** null if it is unknown; the bytes are canonical in any case. */
  readonly layout: Layout | null;
}

/** A version that a draft replaces. */
export interface Replaced extends StoredBytes {
  readonly object: KubeObject;
}

type Part = string | Uint8Array;

/**
 * JSON that starts with kind, apiVersion and metadata; removes metadata.resourceVersion from the
 * draft.
 * @param draft a private, mutable object with kind and apiVersion set
 * @param known.spec JSON of its spec
 * @param known.before its bytes are reused for the values that the draft shares with it by identity
 */
export function encodeStored(
  draft: KubeObject,
  { spec, before }: { readonly spec?: string; readonly before?: Replaced } = {},
): StoredBytes {
  draft.metadata.resourceVersion = undefined;
  const written = inWrittenVersion(draft);
  // The parts of another version must not be reused.
  if (written !== draft) return { value: encodeWhole(written).value, layout: null };
  const layout = before?.layout ?? null;
  if (before === undefined || layout === null) return encodeWhole(draft, spec);
  const { value, object } = before;
  const { specAt, statusAt } = layout;
  return encodeParts(
    hasHeadOf(draft, object) ? value.subarray(0, specAt) : headOf(draft),
    reusedMiddle(draft, object, value.subarray(specAt, statusAt)) ?? middleOf(draft, spec),
    draft.status === object.status ? value.subarray(statusAt) : endOf(draft),
  );
}

function encodeWhole(draft: KubeObject, spec?: string): StoredBytes {
  return encodeParts(headOf(draft), middleOf(draft, spec), endOf(draft));
}

/** The members between the metadata and the status, each after a comma. */
function middleOf(draft: KubeObject, spec: string | undefined): Part[] {
  const { kind: _, apiVersion: __, metadata: ___, status: ____, ...fields } = draft;
  if (spec !== undefined) fields.spec = undefined;
  const text = JSON.stringify(fields);
  const rest = text === "{}" ? [] : [`,${text.slice(1, -1)}`];
  return spec === undefined ? rest : [',"spec":', spec, ...rest];
}

const OUTER_MEMBERS = ["kind", "apiVersion", "metadata", "status"];

/**
 * @param bytes the middle of the previous version
 * @returns null unless the middle is unchanged, or is a spec that only gains members, as in a binding
 */
function reusedMiddle(draft: KubeObject, before: KubeObject, bytes: Uint8Array): Part[] | null {
  if (sharesAllBut(OUTER_MEMBERS, draft, before)) return [bytes];
  const isSpec = (name: string) => name === "spec" || OUTER_MEMBERS.includes(name);
  if (!Object.keys(draft).every(isSpec) || !Object.keys(before).every(isSpec)) return null;
  const [now, was] = [draft.spec, before.spec];
  if (!isObject(now) || !isObject(was) || bytes.length <= ',"spec":{}'.length) return null;
  for (const name in was) if (now[name] !== was[name]) return null;
  let added = "";
  for (const name in now) {
    if (now[name] === undefined || Object.hasOwn(was, name)) continue;
    added += `,${JSON.stringify(name)}:${JSON.stringify(now[name])}`;
  }
  return [bytes.subarray(0, -1), `${added}}`];
}

/** @param middle from the spec to the status */
function encodeParts(head: Part, middle: readonly Part[], end: Part): StoredBytes {
  let parts = [head, ...middle, end];
  let value = joinAscii(parts);
  if (value === null) {
    const encoded = parts.map((part) => typeof part === "string" ? encodeUtf8(part) : part);
    [parts, value] = [encoded, joinBytes(encoded)];
  }
  const layout = { specAt: parts[0].length, statusAt: value.length - parts.at(-1)!.length };
  return { value, layout };
}

/** Marks the place of a document. In a string, its quotes would be escaped. */
const NO_DOCUMENT = '"fieldsV1":0';

/** Inserts the known JSON of the managed fields, which are most of the metadata. */
function headOf({ kind, apiVersion, metadata }: KubeObject): string {
  const entries = metadata.managedFields;
  const plainHead = () => JSON.stringify({ kind, apiVersion, metadata }).slice(0, -1);
  if (!entries?.every((entry) => entry?.fieldsV1)) return plainHead();
  const managedFields = entries.map((entry) => ({ ...entry, fieldsV1: 0 }));
  const pieces = JSON.stringify({ kind, apiVersion, metadata: { ...metadata, managedFields } })
    .slice(0, -1).split(NO_DOCUMENT);
  if (pieces.length !== entries.length + 1) return plainHead();
  let head = pieces[0];
  entries.forEach(({ fieldsV1 }, i) => {
    head += `"fieldsV1":${documentText(fieldsV1)}${pieces[i + 1]}`;
  });
  return head;
}

function endOf({ status }: KubeObject): string {
  return status === undefined ? "}" : `,"status":${JSON.stringify(status)}}`;
}

function hasHeadOf(draft: KubeObject, before: KubeObject): boolean {
  return draft.kind === before.kind && draft.apiVersion === before.apiVersion &&
    sharesAllBut(["resourceVersion"], draft.metadata, before.metadata);
}

/** True if both have identical values, except for the given names. */
function sharesAllBut<T extends object>(names: readonly string[], now: T, before: T): boolean {
  for (const name in now) if (now[name] !== before[name] && !names.includes(name)) return false;
  for (const name in before) if (now[name] !== before[name] && !names.includes(name)) return false;
  return true;
}

/** @returns null if a text contains non-ASCII characters, which take more than a byte each */
function joinAscii(parts: readonly Part[]): Uint8Array | null {
  let size = 0;
  for (const part of parts) size += part.length;
  const out = new Uint8Array(size);
  let at = 0;
  for (const part of parts) {
    if (typeof part !== "string") out.set(part, at);
    else if (!writeAscii(part, out.subarray(at))) return null;
    at += part.length;
  }
  return out;
}

const encoder = new TextEncoder();

function writeAscii(text: string, out: Uint8Array): boolean {
  const { read, written } = encoder.encodeInto(text, out);
  return read === text.length && written === text.length;
}
