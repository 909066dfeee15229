/**
 * Encodes a new version of an object by copying the fields that it shares with an earlier version
 * from that version's message. The bytes equal those of a full encoding.
 */
import { ProtoReader, varintSize } from "../../../store/base/protobuf.ts";
import { viewOfField } from "./protobuf_encode.ts";
import { type Plan, planOf } from "./protobuf_plan.ts";
import { ProtobufWriter } from "./protobuf_wire.ts";

// deno-lint-ignore no-explicit-any
type Json = any;

/** A frozen object, and its message as this process has encoded it. */
export interface EncodedVersion {
  readonly object: Json;
  readonly message: Uint8Array;
}

const writer = new ProtobufWriter(4096);
const reader = new ProtoReader();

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
  let number = numberAt(old, at);
  for (let i = 0; i < slots.length; i++) {
    const slot = slots[i];
    const start = at;
    for (; number === slot.number; number = reader.next() ? reader.field : 0) {
      reader.skip();
      at = reader.position;
    }
    const [now, was] = [object[slot.name], before[slot.name]];
    if (now === was && !slot.isInline) continue;
    if (start > copied) writer.raw(old.subarray(copied, start));
    copied = at;
    const isNested = slot.kind === "message" && slot.container === "one" && !slot.isInline &&
      now && was && !slot.plan.isWrapped;
    if (!isNested) writer.raw(viewOfField(slot, object));
    else {
      numberAt(old, start);
      const content = reader.bytes();
      const opened = writer.open(slot.number, varintSize(content.length));
      writeChanged(slot.plan, now, was, content);
      writer.close(opened, varintSize(content.length));
      number = numberAt(old, at);
    }
  }
  if (at !== old.length) throw new Error("assertion: the fields of a message are not in order");
  if (at > copied) writer.raw(old.subarray(copied));
}

/** Moves the reader to the value of a field. @returns its number; 0 at the end */
function numberAt(bytes: Uint8Array, at: number): number {
  reader.open(bytes, at);
  return reader.next() ? reader.field : 0;
}
