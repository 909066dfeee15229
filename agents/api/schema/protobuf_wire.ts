/**
 * The protobuf wire format: varints, tags and length-delimited fields. Nested messages share one
 * buffer and one cursor. Errors: the reader throws Malformed, which the codecs of this directory
 * turn into an outcome.
 */
import { exactInteger, int64Of, type Integer } from "../large_integers.ts";
import { decodeGoText } from "./go_utf8.ts";
import { GrowingBytes } from "./growing_bytes.ts";

/** Invalid protobuf; never thrown outside this directory. */
export class Malformed extends Error {}

export const [VARINT, FIXED_64, DELIMITED, FIXED_32] = [0, 1, 2, 5];
const [START_GROUP, END_GROUP] = [3, 4];
/** Higher field numbers are read as this one, which no message has. */
const HIGHEST_NUMBER = 2 ** 28;

const encoder = new TextEncoder();

/** Up to this length, JavaScript converts ASCII faster than a native call. */
const SHORT_TEXT = 64;
/**
 * Short strings that were read recently, by the hash of their bytes. Objects repeat most of theirs,
 * and thus share their memory.
 */
const recent = new Array<string>(8192).fill("");

export class ProtobufReader {
  readonly #bytes: Uint8Array;
  #at = 0;
  /** The end of the current message. */
  #end: number;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#end = bytes.length;
  }

  get done(): boolean {
    return this.#at >= this.#end;
  }

  /** @returns the field's number times 8, plus its wire type */
  tag(): number {
    const tag = this.anyTag();
    if (tag < 8) throw new Malformed("bad field number");
    return tag;
  }

  /** As `tag`, with 0 for an invalid number. Go reads the number as an int32. */
  anyTag(): number {
    const start = this.#at;
    const tag = this.#varint();
    if (tag <= 0x7fffffff) return tag;
    const number = Number(BigInt.asIntN(32, this.#exact(start) >> 3n));
    return Math.max(0, Math.min(number, HIGHEST_NUMBER)) * 8 + (this.#bytes[start] & 7);
  }

  /** Begins a map entry or a packed list. @returns the argument for `isBefore` */
  endOf(wire: number): number {
    const length = this.#length(wire);
    return this.#at + length;
  }

  /** Go lets the last part extend further; overlapping entries could then multiply a body's size. */
  isBefore(end: number): boolean {
    if (this.#at > end) throw new Malformed("a value extends beyond its map entry or packed list");
    return this.#at < end;
  }

  /**
   * Limits reading to the content of a length-delimited field.
   * @returns the argument for `leave`
   */
  enter(wire: number): number {
    const outer = this.#end;
    const length = this.#length(wire);
    this.#end = this.#at + length;
    return outer;
  }

  leave(outer: number): void {
    this.#at = this.#end;
    this.#end = outer;
  }

  bool(wire: number): boolean {
    expectWire(wire, VARINT);
    return this.#varint() !== 0;
  }

  /** A signed integer of this many bits. */
  integer(wire: number, bits: 32 | 64): Integer {
    expectWire(wire, VARINT);
    const start = this.#at;
    const value = this.#varint();
    if (value <= 0x7fffffff || (bits === 64 && value <= Number.MAX_SAFE_INTEGER)) return value;
    return exactInteger(BigInt.asIntN(bits, this.#exact(start)));
  }

  double(wire: number): number {
    expectWire(wire, FIXED_64);
    const start = this.#advance(8);
    return new DataView(this.#bytes.buffer, this.#bytes.byteOffset + start).getFloat64(0, true);
  }

  /** A view, not a copy. */
  bytes(wire: number): Uint8Array {
    return this.#bytes.subarray(this.#advance(this.#length(wire)), this.#at);
  }

  text(wire: number): string {
    const length = this.#length(wire);
    const start = this.#advance(length);
    if (length > SHORT_TEXT) return decodeGoText(this.#bytes.subarray(start, this.#at));
    return length === 0 ? "" : shortText(this.#bytes, start, this.#at);
  }

  skip(wire: number): void {
    if (wire === VARINT) this.#varint();
    else if (wire === DELIMITED) this.#advance(this.#length(wire));
    else if (wire === FIXED_64 || wire === FIXED_32) this.#advance(wire === FIXED_64 ? 8 : 4);
    else if (wire === START_GROUP) this.#skipGroup();
    else throw new Malformed(`unknown wire type ${wire}`);
  }

  #skipGroup(): void {
    for (let depth = 1; depth > 0;) {
      const wire = this.anyTag() & 7;
      if (wire === START_GROUP) depth++;
      else if (wire === END_GROUP) depth--;
      else this.skip(wire);
    }
  }

  /** Unsigned; exact up to 2^53. */
  #varint(): number {
    const bytes = this.#bytes;
    const start = this.#at;
    if (start < this.#end && bytes[start] < 0x80) return bytes[this.#at++];
    for (let value = 0, scale = 1; this.#at < start + 10; scale *= 0x80) {
      const byte = bytes[this.#advance(1)];
      value += (byte & 0x7f) * scale;
      // Bits beyond the 64th are dropped.
      if (byte < 0x80) return value < 2 ** 63 ? value : Number(this.#exact(start));
    }
    throw new Malformed("varint is longer than ten bytes");
  }

  /** The varint that was just read. */
  #exact(start: number): bigint {
    let value = 0n;
    for (let at = this.#at - 1; at >= start; at--) {
      value = value << 7n | BigInt(this.#bytes[at] & 0x7f);
    }
    return BigInt.asUintN(64, value);
  }

  #length(wire: number): number {
    expectWire(wire, DELIMITED);
    const length = this.#varint();
    if (length > this.#end - this.#at) throw new Malformed("unexpected end of data");
    return length;
  }

  /** @returns the position before */
  #advance(count: number): number {
    const start = this.#at;
    if (count > this.#end - start) throw new Malformed("unexpected end of data");
    this.#at = start + count;
    return start;
  }
}

function expectWire(wire: number, wanted: number): void {
  if (wire !== wanted) throw new Malformed(`wrong wire type ${wire}, want ${wanted}`);
}

function shortText(bytes: Uint8Array, start: number, end: number): string {
  let hash = 0;
  let bits = 0;
  for (let at = start; at < end; at++) {
    hash = Math.imul(hash, 31) + bytes[at] | 0;
    bits |= bytes[at];
  }
  if (bits >= 0x80) return decodeGoText(bytes.subarray(start, end));
  const place = (hash ^ hash >>> 13) & (recent.length - 1);
  const known = recent[place];
  if (known.length === end - start) {
    let at = start;
    while (at < end && bytes[at] === known.charCodeAt(at - start)) at++;
    if (at === end) return known;
  }
  const codes = new Array<number>(end - start);
  for (let at = start; at < end; at++) codes[at - start] = bytes[at];
  return recent[place] = String.fromCharCode.apply(null, codes);
}

/** The length of a non-negative 32-bit integer as a varint. */
export function varintBytes(value: number): number {
  return value < 0x80 ? 1 : Math.ceil((32 - Math.clz32(value)) / 7);
}

/** Writes a non-negative 32-bit integer. @returns the position after it */
export function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  for (; value >= 0x80; value >>>= 7) bytes[at++] = value & 0x7f | 0x80;
  bytes[at] = value;
  return at + 1;
}

/** Writes a message from start to end. */
export class ProtobufWriter extends GrowingBytes {
  constructor(firstBytes = 64) {
    super(firstBytes);
  }

  get size(): number {
    return this.length;
  }

  /** Discards the bytes after this size. */
  truncate(size: number): void {
    this.length = size;
  }

  /** @returns a view of the bytes so far, and starts again */
  take(): Uint8Array {
    const bytes = this.bytes.subarray(0, this.length);
    this.length = 0;
    return bytes;
  }

  /** @param value negative ones take ten bytes, in two's complement */
  integerField(number: number, value: Integer): void {
    this.#tag(number, VARINT, 10);
    if (typeof value === "number" && value >= 0 && value <= 0x7fffffff) {
      this.length = writeVarint(this.bytes, this.length, value);
      return;
    }
    let rest = BigInt.asUintN(64, int64Of(value) ?? BigInt(value));
    for (; rest >= 0x80n; rest >>= 7n) this.bytes[this.length++] = Number(rest & 0x7fn) | 0x80;
    this.bytes[this.length++] = Number(rest);
  }

  /** Writes a zero, or a string or message without content. */
  emptyField(number: number, wire: number): void {
    this.#tag(number, wire, 1);
    this.bytes[this.length++] = 0;
  }

  doubleField(number: number, value: number): void {
    this.#tag(number, FIXED_64, 8);
    new DataView(this.bytes.buffer).setFloat64(this.length, value, true);
    this.length += 8;
  }

  bytesField(number: number, bytes: Uint8Array): void {
    this.fieldHead(number, bytes.length);
    this.raw(bytes);
  }

  /** Writes the header of a field of the given length, whose bytes the caller appends. */
  fieldHead(number: number, length: number): void {
    this.#tag(number, DELIMITED, 5);
    this.length = writeVarint(this.bytes, this.length, length);
  }

  stringField(number: number, value: string): void {
    const count = value.length;
    if (count > SHORT_TEXT) return this.#encodedField(number, value);
    const start = this.length;
    this.#tag(number, DELIMITED, count + 1);
    const { bytes, length } = this;
    let bits = 0;
    bytes[length] = count;
    for (let at = 0; at < count; at++) bits |= bytes[length + 1 + at] = value.charCodeAt(at);
    this.length = bits < 0x80 ? length + 1 + count : start;
    if (bits >= 0x80) this.#encodedField(number, value);
  }

  /**
   * Begins a field whose content is written next.
   * @param lengthBytes the expected size of its length; the content is moved if that is wrong
   * @returns the first argument for `close`
   */
  open(number: number, lengthBytes = 1): number {
    this.#tag(number, DELIMITED, lengthBytes);
    return this.length += lengthBytes;
  }

  close(start: number, lengthBytes = 1): void {
    const size = this.length - start;
    const shift = varintBytes(size) - lengthBytes;
    if (shift !== 0) {
      this.reserve(shift);
      this.bytes.copyWithin(start + shift, start, this.length);
      this.length += shift;
    }
    writeVarint(this.bytes, start - lengthBytes, size);
  }

  #encodedField(number: number, value: string): void {
    const lengthBytes = varintBytes(value.length);
    const start = this.open(number, lengthBytes);
    // A UTF-16 unit takes at most three bytes.
    this.reserve(3 * value.length);
    this.length += encoder.encodeInto(value, this.bytes.subarray(start)).written;
    this.close(start, lengthBytes);
  }

  /** @param room bytes that the caller writes after it */
  #tag(number: number, wire: number, room: number): void {
    this.reserve(5 + room);
    this.length = writeVarint(this.bytes, this.length, number * 8 + wire);
  }
}
