/**
 * Writes Kubernetes protobuf by the field tables, with the same bytes as Go. Values are not
 * validated: a wrong type is a bug in the caller and throws.
 * Source: apimachinery runtime/serializer/protobuf.
 */
import { documentText } from "../field_documents.ts";
import { sortedKeys } from "../json_values.ts";
import { joinBytes } from "../../../store/base/join_bytes.ts";
import { parseDuration, parseTime } from "../time.ts";
import { compareAsUtf8 } from "./go_utf8.ts";
import { MAGIC } from "./protobuf.ts";
import { type Plan, planOf, type Slot } from "./protobuf_plan.ts";
import { ProtobufWriter } from "./protobuf_wire.ts";
import { SCHEMA_TYPE, type SchemaChoice } from "./schema_choices.ts";

// deno-lint-ignore no-explicit-any
type Json = any;

/** The type of the message in the envelope. */
export interface Identity {
  readonly apiVersion: string;
  readonly kind: string;
}

/**
 * One object in its envelope.
 * @param typeName full name of the object's type; the object contains apiVersion and kind.
 */
export function encodeObject(typeName: string, object: Json): Uint8Array {
  const { apiVersion = "", kind = "" } = object;
  return encodeEnvelope({ apiVersion, kind }, viewOfMessage(typeName, object));
}

/** A message that is encoded already, in its envelope. */
export function encodeEnvelope(identity: Identity, message: Uint8Array): Uint8Array {
  const { head, tail } = envelopeAround(identity, message.length);
  return joinBytes([head, message, tail]);
}

/** The bytes before and after a message of the given length. */
export function envelopeAround(
  { apiVersion, kind }: Identity,
  messageBytes: number,
): { readonly head: Uint8Array; readonly tail: Uint8Array } {
  head.raw(MAGIC);
  const meta = head.open(1);
  head.stringField(1, apiVersion);
  head.stringField(2, kind);
  head.close(meta);
  head.fieldHead(2, messageBytes);
  return { head: head.take().slice(), tail: ENVELOPE_TAIL };
}

const head = new ProtobufWriter();

/** The empty fields contentEncoding and contentType. */
const ENVELOPE_TAIL: Uint8Array = Uint8Array.of(3 * 8 + 2, 0, 4 * 8 + 2, 0);

/** One message without an envelope. */
export function encodeMessage(typeName: string, object: Json): Uint8Array {
  return viewOfMessage(typeName, object).slice();
}

/** The writer's memory is replaced after a message of more than this size. */
const KEPT_BYTES = 2 * 1024 * 1024;
let writer = new ProtobufWriter(4096);
/** The values of the messages that are being written, by the positions of their fields. */
const values: Json[] = [];

/** One message in memory that the next call overwrites. */
export function viewOfMessage(typeName: string, object: Json): Uint8Array {
  return viewOf(() => writeFields(planOf(typeName), object, 0));
}

/** One field of a message, as `viewOfMessage` writes it, in memory that the next call overwrites. */
export function viewOfField(slot: Slot, object: Json): Uint8Array {
  return viewOf(() => writeSlot(slot, object, slot.isInline ? undefined : object[slot.name], 0));
}

function viewOf(write: () => void): Uint8Array {
  try {
    write();
  } catch (error) {
    writer.take();
    values.length = 0;
    throw error;
  }
  const bytes = writer.take();
  if (bytes.length > KEPT_BYTES) writer = new ProtobufWriter(4096);
  return bytes;
}

/** @param base the first free place of `values` */
function writeFields({ byName, isWrapped, slots }: Plan, object: Json, base: number): void {
  if (isWrapped) {
    for (const item of object ?? []) writer.stringField(1, item);
    return;
  }
  const top = base + slots.length;
  while (values.length < top) values.push(undefined);
  // An object has few of its type's fields, and looking for an absent one is slow.
  for (const name in object) {
    const slot = byName.get(name);
    if (slot !== undefined) values[base + slot.position] = object[name];
  }
  for (let i = 0; i < slots.length; i++) {
    const value = values[base + i];
    values[base + i] = undefined;
    writeSlot(slots[i], object, value, top);
  }
}

function writeSlot(slot: Slot, object: Json, value: Json, base: number): void {
  if (slot.isInline) writeInline(slot, object, base);
  else if (value === undefined || value === null) {
    if (slot.isAlwaysWritten) writeUnset(slot, base);
  } else if (slot.container === "one") writeValue(slot, slot.number, value, base);
  else if (slot.container === "map") writeEntries(slot, value, sortedKeys(value), base);
  else for (let at = 0; at < value.length; at++) writeValue(slot, slot.number, value[at], base);
}

const NO_FIELDS = Object.freeze({});

function writeUnset(slot: Slot, base: number): void {
  const { kind, number } = slot;
  if (kind === "message") {
    if (!slot.plan.isWrapped) writeValue(slot, number, NO_FIELDS, base);
  } else if (
    kind === "Quantity" || kind === "IntOrString" || kind === "Duration" || kind === "double"
  ) {
    writeValue(slot, number, kind === "Duration" ? "0" : 0, base);
  } else writer.emptyField(number, slot.wire);
}

function writeInline({ isPointer, number, plan }: Slot, object: Json, base: number): void {
  if (isPointer && !plan.slots.some(({ name }) => object[name] !== undefined)) return;
  const start = writer.open(number);
  writeFields(plan, object, base);
  writer.close(start);
}

function writeEntries(slot: Slot, map: Json, keys: string[], base: number): void {
  const before = writer.size;
  let isChecked = false;
  for (let at = 0; at < keys.length; at++) {
    const key = keys[at];
    const start = writer.open(slot.number);
    writer.stringField(1, key);
    // Only a key that is long or not ASCII takes more bytes.
    if (writer.size - start > key.length + 2 && !isChecked) {
      isChecked = true;
      const inOrder = keys.toSorted(compareAsUtf8);
      if (inOrder.some((one, i) => one !== keys[i])) {
        writer.truncate(before);
        return writeEntries(slot, map, inOrder, base);
      }
    }
    const value = map[key];
    if (value !== null || slot.kind !== "bytes") writeValue(slot, 2, value, base);
    writer.close(start);
  }
}

function writeValue(slot: Slot, number: number, value: Json, base: number): void {
  switch (slot.kind) {
    case "string":
      return writer.stringField(number, value);
    case "message": {
      const start = writer.open(number);
      writeFields(slot.plan, value, base);
      return writer.close(start);
    }
    case "bool":
      return writer.integerField(number, value ? 1 : 0);
    case "int32":
    case "int64":
      return writer.integerField(number, value);
    case "double":
      return writer.doubleField(number, value);
    case "bytes":
      return writer.bytesField(number, decodeBase64(value));
    default: {
      const start = writer.open(number);
      if (slot.choice === undefined) writeSpecial(slot, value);
      else writeChoice(slot.choice, value, base);
      return writer.close(start);
    }
  }
}

function writeChoice(choice: SchemaChoice, value: Json, base: number): void {
  const { other, otherNumber, schemaNumber } = choice;
  const writeSchema = (number: number, schema: Json) => {
    const start = writer.open(number);
    writeFields(planOf(SCHEMA_TYPE), schema, base);
    writer.close(start);
  };
  if (other === "boolean") writer.integerField(otherNumber, value === false ? 0 : 1);
  if (Array.isArray(value)) {
    for (const one of value) {
      if (other === "strings") writer.stringField(otherNumber, one);
      else writeSchema(otherNumber, one);
    }
  } else if (typeof value === "object" && value !== null) writeSchema(schemaNumber, value);
}

function writeSpecial({ kind, name }: Slot, value: Json): void {
  // A zero time within a map or list is null in JSON and an empty message here.
  if (value === null) return;
  switch (kind) {
    case "Quantity":
      return writer.stringField(1, String(value));
    case "IntOrString":
      writer.integerField(1, typeof value === "number" ? 0 : 1);
      writer.integerField(2, typeof value === "number" ? value : 0);
      return writer.stringField(3, typeof value === "number" ? "" : value);
    case "Time":
    case "MicroTime": {
      const instant = parseTime(value);
      if (instant === null) throw new Error(`assertion: unchecked time in ${name}`);
      writer.integerField(1, instant.seconds);
      return writer.integerField(2, kind === "Time" ? 0 : instant.nanos);
    }
    case "Duration":
      return writer.integerField(1, parseDuration(value) ?? 0);
    default:
      return writer.stringField(1, documentText(value));
  }
}

/** Standard base64 to bytes. */
export function decodeBase64(source: string): Uint8Array {
  const binary = atob(source);
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < binary.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes;
}
