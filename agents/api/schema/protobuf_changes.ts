/**
 * Encodes a new version of an object by copying the fields that it shares with an earlier version
 * from that version's message. The bytes equal those of a full encoding.
 */
import { viewOfField } from "./protobuf_encode.ts";
import { type Plan, planOf } from "./protobuf_plan.ts";
import { DELIMITED, FIXED_64, ProtobufWriter, VARINT } from "./protobuf_wire.ts";

// deno-lint-ignore no-explicit-any
type Json = any;

/** A frozen object, and its message as this process has encoded it. */
export interface EncodedVersion {
  readonly object: Json;
  readonly message: Uint8Array;
}

const writer = new ProtobufWriter(4096);

/** One message in memory that the next call overwrites, and that is never freed. */
export function viewOfChanged(typeName: string, object: Json, before: EncodedVersion): Uint8Array {
  writer.truncate(0);
  writeChanged(planOf(typeName), object, before.object, before.message);
  return writer.take();
}

function writeChanged({ slots }: Plan, object: Json, before: Json, old: Uint8Array): void {
  /** The bytes of `old` between these two are unchanged, and not copied yet. */
  let copied = 0;
  let at = 0;
  for (let i = 0; i < slots.length; i++) {
    const slot = slots[i];
    const start = at;
    while (at < old.length && varintAt(old, at) >>> 3 === slot.number) at = endOfField(old, at);
    const [now, was] = [object[slot.name], before[slot.name]];
    if (now === was && !slot.isInline) continue;
    if (start > copied) writer.raw(old.subarray(copied, start));
    copied = at;
    const isNested = slot.kind === "message" && slot.container === "one" && !slot.isInline &&
      now && was && !slot.plan.isWrapped;
    if (!isNested) writer.raw(viewOfField(slot, object));
    else {
      const lengthAt = endOfVarint(old, start);
      const contentAt = endOfVarint(old, lengthAt);
      const opened = writer.open(slot.number, contentAt - lengthAt);
      writeChanged(slot.plan, now, was, old.subarray(contentAt, at));
      writer.close(opened, contentAt - lengthAt);
    }
  }
  if (at !== old.length) throw new Error("assertion: the fields of a message are not in order");
  if (at > copied) writer.raw(old.subarray(copied));
}

/** A tag or a length. */
function varintAt(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let shift = 0;; shift += 7) {
    value |= (bytes[at] & 0x7f) << shift;
    if (bytes[at++] < 0x80) return value;
  }
}

function endOfVarint(bytes: Uint8Array, at: number): number {
  while (bytes[at] >= 0x80) at++;
  return at + 1;
}

function endOfField(bytes: Uint8Array, start: number): number {
  const wire = bytes[start] & 7;
  const at = endOfVarint(bytes, start);
  if (wire === DELIMITED) return endOfVarint(bytes, at) + varintAt(bytes, at);
  return wire === VARINT ? endOfVarint(bytes, at) : at + (wire === FIXED_64 ? 8 : 4);
}
