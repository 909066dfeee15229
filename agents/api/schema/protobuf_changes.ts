/**
 * Encodes a new version of an object from the message of an earlier version and the fields that have
 * changed. The bytes equal those of a full encoding.
 */
import { ProtoReader } from "../../../store/base/protobuf.ts";
import { viewOfField } from "./protobuf_encode.ts";
import { type Plan, planOf, type Slot } from "./protobuf_plan.ts";
import { ProtobufWriter } from "./protobuf_wire.ts";

// deno-lint-ignore no-explicit-any
type Json = any;

/** A frozen object, and its message as this process has encoded it. */
export interface EncodedVersion {
  readonly object: Json;
  readonly message: Uint8Array;
}

/** A message as ranges of an earlier message and of new bytes. */
export class EditedMessage {
  readonly #old: Uint8Array;
  readonly #added: Uint8Array;
  /** Pairs of start and end; those of new bytes are inverted bit by bit, and thus negative. */
  readonly #ranges: number[] = [];
  readonly length: number;

  constructor(typeName: string, object: Json, before: EncodedVersion) {
    const old = this.#old = before.message;
    writer.truncate(0);
    const versions = { now: object, was: before.object, old, start: 0 };
    this.length = addChanged(this.#ranges, planOf(typeName), versions);
    this.#added = writer.take().slice();
  }

  get parts(): Uint8Array[] {
    const parts: Uint8Array[] = [];
    for (let i = 0; i < this.#ranges.length; i += 2) {
      const [start, end] = [this.#ranges[i], this.#ranges[i + 1]];
      parts.push(start < 0 ? this.#added.subarray(~start, ~end) : this.#old.subarray(start, end));
    }
    return parts;
  }
}

const writer = new ProtobufWriter(4096);
const reader = new ProtoReader();

interface Versions {
  readonly now: Json;
  readonly was: Json;
  /** The message of `was`, and its offset in the outermost message. */
  readonly old: Uint8Array;
  readonly start: number;
}

/** @returns the length of the message */
function addChanged(ranges: number[], plan: Plan, { now, was, old, start }: Versions): number {
  let length = old.length;
  /** The bytes of `old` before this offset are added or replaced. */
  let done = 0;
  for (const slot of changedSlots(plan, now, was)) {
    const from = offsetOf(old, done, slot.number);
    const to = offsetOf(old, from, slot.number + 1);
    if (from > done) ranges.push(start + done, start + from);
    done = to;
    const own = ranges.push(0, 0) - 2;
    const isNested = slot.kind === "message" && slot.container === "one" && !slot.isInline &&
      now[slot.name] && was[slot.name] && !slot.plan.isWrapped;
    let contentBytes = 0;
    if (isNested) {
      reader.open(old, from);
      reader.next();
      const content = reader.bytes();
      contentBytes = addChanged(ranges, slot.plan, {
        now: now[slot.name],
        was: was[slot.name],
        old: content,
        start: start + to - content.length,
      });
    }
    const written = writer.size;
    if (isNested) writer.fieldHead(slot.number, contentBytes);
    else writer.raw(viewOfField(slot, now));
    ranges[own] = ~written;
    ranges[own + 1] = ~writer.size;
    length += writer.size - written + contentBytes - (to - from);
  }
  if (done < old.length) ranges.push(start + done, start + old.length);
  return length;
}

/** In the order of their numbers. An inline field counts as changed. */
function changedSlots({ byName, slots }: Plan, now: Json, was: Json): Slot[] {
  const changed = slots.length === byName.size ? [] : slots.filter(({ isInline }) => isInline);
  // An object has few of its type's fields, and looking for an absent one is slow.
  for (const name in now) {
    if (now[name] !== was[name] && byName.has(name)) changed.push(byName.get(name)!);
  }
  for (const name in was) if (!(name in now) && byName.has(name)) changed.push(byName.get(name)!);
  return changed.sort((a, b) => a.number - b.number);
}

/** @returns the offset of the first field from `at` on that has at least this number */
function offsetOf(message: Uint8Array, at: number, number: number): number {
  for (reader.open(message, at); reader.next() && reader.field < number; at = reader.position) {
    reader.skip();
  }
  return at;
}
