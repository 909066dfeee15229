/**
 * Reads Kubernetes protobuf by the field tables: the `k8s\0` envelope and any tabled message. Never
 * throws on bad bytes; fields without a table line are skipped, as protobuf wants it.
 * Source: apimachinery runtime/serializer/protobuf; the protobuf wire format.
 */
import { knownDocument } from "../field_documents.ts";
import { parseExactJson } from "../large_integers.ts";
import { isDeeperThan, MAX_NESTING, TOO_DEEP } from "../nesting.ts";
import { objectMaker } from "../plain_objects.ts";
import { formatQuantity, parseQuantity } from "../quantity.ts";
import { TextCache } from "../text/text_cache.ts";
import { formatDuration, formatInstant } from "../time.ts";
import { typeOfKind } from "./fields.ts";
import { type Plan, planOf, type Slot } from "./protobuf_plan.ts";
import { decodeText, DELIMITED, Malformed, ProtobufReader, VARINT } from "./protobuf_wire.ts";
import { SCHEMA_TYPE, type SchemaChoice } from "./schema_choices.ts";

// deno-lint-ignore no-explicit-any
type Json = any;
type Draft = Record<string, Json>;

export type Decoded<T> =
  | { readonly kind: "ok"; readonly value: T }
  | { readonly kind: "malformed"; readonly message: string };

export interface Envelope {
  readonly apiVersion: string;
  readonly kind: string;
  /** A view of the message's bytes, or of text of `contentType`. */
  readonly raw: Uint8Array;
  readonly contentType: string;
}

/** The four bytes that every Kubernetes protobuf body starts with. */
export const MAGIC: Uint8Array = new Uint8Array([0x6b, 0x38, 0x73, 0x00]);
/** Input with deeper nesting is rejected. */
const MAX_DEPTH = 200;

const newMap = objectMaker();
const NO_BYTES: Uint8Array = new Uint8Array(0);

function guarded<T>(read: () => T): Decoded<T> {
  try {
    return { kind: "ok", value: read() };
  } catch (error) {
    if (error instanceof Malformed) return { kind: "malformed", message: error.message };
    throw error;
  }
}

/** True if a body is in the envelope. */
export function hasMagic(bytes: Uint8Array): boolean {
  return bytes.length >= 4 && MAGIC.every((byte, index) => bytes[index] === byte);
}

/** Opens the envelope without looking into the message. */
export function decodeEnvelope(bytes: Uint8Array): Decoded<Envelope> {
  if (!hasMagic(bytes)) {
    return {
      kind: "malformed",
      message:
        "provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]",
    };
  }
  return guarded(() => {
    const envelope = { apiVersion: "", kind: "", raw: NO_BYTES, contentType: "" };
    const reader = new ProtobufReader(bytes.subarray(4));
    while (!reader.done) {
      const tag = reader.tag();
      if (tag === 1 * 8 + DELIMITED) {
        const outer = reader.enter(DELIMITED);
        while (!reader.done) {
          const inner = reader.tag();
          if (inner === 1 * 8 + DELIMITED) envelope.apiVersion = reader.text(DELIMITED);
          else if (inner === 2 * 8 + DELIMITED) envelope.kind = reader.text(DELIMITED);
          else reader.skip(inner & 7);
        }
        reader.leave(outer);
      } else if (tag === 2 * 8 + DELIMITED) envelope.raw = reader.bytes(DELIMITED);
      else if (tag === 4 * 8 + DELIMITED) envelope.contentType = reader.text(DELIMITED);
      else reader.skip(tag & 7);
    }
    return envelope;
  });
}

/**
 * Reads a whole body: envelope and message.
 * @returns the object with apiVersion and kind. Errors: malformed, also for kinds without a table.
 */
export function decodeObject(bytes: Uint8Array): Decoded<Draft> {
  const envelope = decodeEnvelope(bytes);
  if (envelope.kind === "malformed") return envelope;
  const { apiVersion, kind, raw } = envelope.value;
  const type = typeOfKind(apiVersion, kind);
  if (type === undefined) {
    const message = `no kind ${JSON.stringify(kind)} is registered for version ${
      JSON.stringify(apiVersion)
    }`;
    return { kind: "malformed", message };
  }
  const plan = planOf(type.fullName);
  return guarded(() => readFields(plan, new ProtobufReader(raw), { apiVersion, kind }, 0));
}

/** Reads one message. @param typeName full name of a tabled type. */
export function decodeMessage(typeName: string, bytes: Uint8Array): Decoded<Draft> {
  return guarded(() => readFields(planOf(typeName), new ProtobufReader(bytes), {}, 0));
}

function readFields({ byNumber }: Plan, reader: ProtobufReader, into: Draft, depth: number): Draft {
  if (depth > MAX_DEPTH) throw new Malformed("message is nested too deeply");
  while (!reader.done) {
    const tag = reader.tag();
    const wire = tag & 7;
    const slot = tag >>> 3 < byNumber.length ? byNumber[tag >>> 3] : undefined;
    if (slot === undefined) reader.skip(wire);
    else if (slot.isInline) {
      const outer = reader.enter(wire);
      readFields(slot.plan, reader, into, depth + 1);
      reader.leave(outer);
    } else if (slot.container === "one") {
      const value = readValue(slot, reader, wire, depth);
      if (value === undefined) continue;
      const isEmpty = value === "" || value === 0 || value === false;
      if (!isEmpty || !slot.dropsEmpty) into[slot.name] = value;
      // The last value of a field counts.
      else if (into[slot.name] !== undefined) delete into[slot.name];
    } else if (slot.container === "map") {
      const outer = reader.enter(wire);
      readEntry(slot, reader, into[slot.name] ??= newMap(), depth);
      reader.leave(outer);
    } else if (wire === DELIMITED && isVarint(slot)) {
      readPacked(slot, reader, into[slot.name] ??= []);
    } else {
      const item = readValue(slot, reader, wire, depth) ?? null;
      const list: Json[] | undefined = into[slot.name];
      // An empty array would grow to 17 places at its first item.
      if (list === undefined) into[slot.name] = [item];
      else list.push(item);
    }
  }
  return into;
}

function isVarint({ kind }: Slot): boolean {
  return kind === "int32" || kind === "int64" || kind === "bool";
}

function readPacked(slot: Slot, reader: ProtobufReader, list: Json[]): void {
  const outer = reader.enter(DELIMITED);
  while (!reader.done) list.push(readValue(slot, reader, VARINT, 0));
  reader.leave(outer);
}

function readEntry(slot: Slot, reader: ProtobufReader, map: Draft, depth: number): void {
  let key = "";
  let value: Json = slot.kind === "message" ? {} : slot.kind === "Quantity" ? "0" : "";
  while (!reader.done) {
    const tag = reader.tag();
    if (tag >>> 3 === 1) key = reader.text(tag & 7);
    else if (tag >>> 3 === 2) value = readValue(slot, reader, tag & 7, depth) ?? null;
    else reader.skip(tag & 7);
  }
  // Assigning this name would set the prototype.
  if (key !== "__proto__") map[key] = value;
  else {
    Object.defineProperty(map, key, {
      value,
      enumerable: true,
      configurable: true,
      writable: true,
    });
  }
}

/** @returns undefined for a value that JSON leaves out, such as a zero time. */
function readValue(slot: Slot, reader: ProtobufReader, wire: number, depth: number): Json {
  switch (slot.kind) {
    case "string":
      return reader.text(wire);
    case "message": {
      const { plan } = slot;
      const outer = reader.enter(wire);
      const draft = readFields(plan, reader, plan.create(), depth + 1);
      reader.leave(outer);
      return plan.isWrapped ? draft.items ?? [] : draft;
    }
    case "bool":
      return reader.bool(wire);
    case "int32":
      return reader.integer(wire, 32);
    case "int64":
      return reader.integer(wire, 64);
    case "double":
      return reader.double(wire);
    case "bytes":
      return encodeBase64(reader.bytes(wire));
    default: {
      const outer = reader.enter(wire);
      const value = slot.choice === undefined
        ? readSpecial(slot, reader)
        : readChoice(slot.choice, reader, depth + 1);
      reader.leave(outer);
      return value;
    }
  }
}

function readChoice(choice: SchemaChoice, reader: ProtobufReader, depth: number): Json {
  const list: Json[] = [];
  let schema: Draft | undefined;
  let isAllowed = false;
  const readSchema = (wire: number) =>
    readFields(planOf(SCHEMA_TYPE), new ProtobufReader(reader.bytes(wire)), {}, depth);
  while (!reader.done) {
    const tag = reader.tag();
    const [number, wire] = [tag >>> 3, tag & 7];
    if (number === choice.schemaNumber) schema = readSchema(wire);
    else if (number !== choice.otherNumber) reader.skip(wire);
    else if (choice.other === "boolean") isAllowed = reader.bool(wire);
    else list.push(choice.other === "strings" ? reader.text(wire) : readSchema(wire));
  }
  return schema ?? (choice.other === "boolean" ? isAllowed : list);
}

/** Types with a special JSON form: messages of at most two integers and one string. */
function readSpecial({ kind }: Slot, reader: ProtobufReader): Json {
  const isText = kind === "Quantity" || kind === "IntOrString";
  let first = 0;
  let second = 0;
  let hasInteger = false;
  let text = "";
  let bytes = NO_BYTES;
  while (!reader.done) {
    const tag = reader.tag();
    const wire = tag & 7;
    hasInteger ||= wire === VARINT;
    if (tag === 1 * 8 + VARINT) first = Number(reader.integer(wire, 64));
    else if (tag === 2 * 8 + VARINT) second = Number(reader.integer(wire, 32));
    else if (wire !== DELIMITED) reader.skip(wire);
    else if (isText) text = reader.text(wire);
    else bytes = reader.bytes(wire);
  }
  switch (kind) {
    case "Quantity":
      return readQuantity(text);
    case "IntOrString":
      return first === 0 ? second : text;
    case "Time":
    case "MicroTime":
      if (!hasInteger) return undefined;
      if (Math.abs(first) > 253_402_300_799) throw new Malformed("time is out of range");
      if (second < 0 || second > 999_999_999) throw new Malformed("bad nanoseconds");
      return formatInstant({ seconds: first, nanos: second }, kind === "Time" ? 0 : 6);
    case "Duration":
      return formatDuration(first);
    case "FieldsV1":
      return (hasMagic(bytes) ? undefined : knownDocument(decodeText(bytes))) ??
        readEmbedded(bytes);
    default:
      return readEmbedded(bytes);
  }
}

const quantities = new TextCache<string>({ entries: 4096, chars: 64 * 1024 });

/** @returns the canonical form */
function readQuantity(source: string): string {
  if (source === "") return "0";
  let canonical = quantities.get(source);
  if (canonical === undefined) {
    const parsed = parseQuantity(source);
    if (parsed.kind === "error") throw new Malformed(parsed.message);
    quantities.set(source, canonical = formatQuantity(parsed.quantity));
  }
  return canonical;
}

/** A whole object within an object: JSON text, or an envelope again. */
function readEmbedded(bytes: Uint8Array): Json {
  if (bytes.length === 0) return null;
  const value = decodeEmbedded(bytes);
  if (isDeeperThan(value, MAX_NESTING)) throw new Malformed(TOO_DEEP);
  return value;
}

/** Envelopes that are being decoded within each other; each starts the count of messages again. */
let openEnvelopes = 0;
const MAX_ENVELOPES = 4;

function decodeEmbedded(bytes: Uint8Array): Json {
  if (hasMagic(bytes)) {
    if (openEnvelopes === MAX_ENVELOPES) throw new Malformed("message is nested too deeply");
    openEnvelopes++;
    let inner: ReturnType<typeof decodeObject>;
    try {
      inner = decodeObject(bytes);
    } finally {
      openEnvelopes--;
    }
    if (inner.kind === "malformed") throw new Malformed(inner.message);
    return inner.value;
  }
  try {
    return parseExactJson(decodeText(bytes));
  } catch (error) {
    if (error instanceof SyntaxError) throw new Malformed("embedded object is not valid JSON");
    throw error;
  }
}

/** Standard base64 with padding. */
export function encodeBase64(bytes: Uint8Array): string {
  let binary = "";
  for (let at = 0; at < bytes.length; at += 8192) {
    binary += String.fromCharCode(...bytes.subarray(at, at + 8192));
  }
  return btoa(binary);
}
