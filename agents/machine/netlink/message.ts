/**
 * PURE. Netlink messages as bytes: a header, and attributes that may hold others.
 * Source: include/uapi/linux/netlink.h. Headers and numbers are in the machine's byte order, which is
 * little-endian wherever Deno runs; some attributes of nftables and IPVS are not.
 */

/** Flags of a message. */
export const REQUEST = 0x1;
export const ACKNOWLEDGE = 0x4;
export const DUMP = 0x300;
export const CREATE = 0x400;

/** Response types that every protocol has. */
export const ERROR = 2;
export const DONE = 3;

const HEADER_BYTES = 16;
const ATTRIBUTE_HEADER_BYTES = 4;
const NESTED = 0x8000;
/** The two highest bits of an attribute's type are flags. */
const ATTRIBUTE_TYPE = 0x3fff;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Writes consecutive messages. */
export class MessageWriter {
  #bytes = new Uint8Array(1024);
  #view = new DataView(this.#bytes.buffer);
  #length = 0;
  #message = 0;

  /** @param extra the protocol's own header */
  start(type: number, flags: number, sequence: number, extra: readonly number[]): void {
    this.#message = this.#length;
    this.u32(0);
    this.u16(type);
    this.u16(flags);
    this.u32(sequence);
    this.u32(0);
    for (const byte of extra) this.u8(byte);
    this.pad();
  }

  /** Ends the current message. */
  end(): void {
    this.#view.setUint32(this.#message, this.#length - this.#message, true);
  }

  /**
   * Starts an attribute.
   * @param isNested whether its value consists of attributes
   * @returns its offset, for `close`
   */
  open(type: number, isNested = true): number {
    const start = this.#length;
    this.u16(0);
    this.u16(isNested ? type | NESTED : type);
    return start;
  }

  close(start: number): void {
    this.#view.setUint16(start, this.#length - start, true);
    this.pad();
  }

  lengthSince(start: number): number {
    return this.#length - start;
  }

  /** Adds an attribute; `write` writes its value. */
  attribute(type: number, write: () => void): void {
    const start = this.open(type, false);
    write();
    this.close(start);
  }

  /** Adds a null-terminated text. */
  text(type: number, value: string): void {
    this.attribute(type, () => {
      this.bytes(encoder.encode(value));
      this.u8(0);
    });
  }

  u8(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
  }

  u16(value: number, littleEndian = true): void {
    this.#reserve(2);
    this.#view.setUint16(this.#length, value, littleEndian);
    this.#length += 2;
  }

  u32(value: number, littleEndian = true): void {
    this.#reserve(4);
    this.#view.setUint32(this.#length, value, littleEndian);
    this.#length += 4;
  }

  bytes(value: Uint8Array): void {
    this.#reserve(value.length);
    this.#bytes.set(value, this.#length);
    this.#length += value.length;
  }

  /** Pads to a multiple of four bytes. */
  pad(): void {
    while (this.#length % 4 !== 0) this.u8(0);
  }

  /** @returns all messages */
  finish(): Uint8Array<ArrayBuffer> {
    return this.#bytes.subarray(0, this.#length);
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(this.#bytes.length * 2, this.#length + count));
    larger.set(this.#bytes);
    this.#bytes = larger;
    this.#view = new DataView(larger.buffer);
  }
}

export interface Message {
  readonly type: number;
  readonly flags: number;
  readonly sequence: number;
  /** The bytes after netlink's own header. */
  readonly payload: Uint8Array;
}

/** Errors: throws if the bytes end within a message. */
export function decodeMessages(bytes: Uint8Array): readonly Message[] {
  const messages: Message[] = [];
  for (let start = 0; start < bytes.length;) {
    const view = new DataView(bytes.buffer, bytes.byteOffset + start, bytes.length - start);
    const length = view.byteLength < HEADER_BYTES ? 0 : view.getUint32(0, true);
    if (length < HEADER_BYTES || length > view.byteLength) {
      throw new Error(`netlink message at byte ${start} is truncated`);
    }
    messages.push({
      type: view.getUint16(4, true),
      flags: view.getUint16(6, true),
      sequence: view.getUint32(8, true),
      payload: bytes.subarray(start + HEADER_BYTES, start + length),
    });
    start += (length + 3) & ~3;
  }
  return messages;
}

/**
 * @returns values by type.
 * Errors: throws if the bytes end within an attribute.
 */
export function decodeAttributes(bytes: Uint8Array): ReadonlyMap<number, Uint8Array> {
  const attributes = new Map<number, Uint8Array>();
  for (let start = 0; start < bytes.length;) {
    const view = new DataView(bytes.buffer, bytes.byteOffset + start, bytes.length - start);
    const length = view.byteLength < ATTRIBUTE_HEADER_BYTES ? 0 : view.getUint16(0, true);
    if (length < ATTRIBUTE_HEADER_BYTES || length > view.byteLength) {
      throw new Error(`netlink attribute at byte ${start} is truncated`);
    }
    const value = bytes.subarray(start + ATTRIBUTE_HEADER_BYTES, start + length);
    attributes.set(view.getUint16(2, true) & ATTRIBUTE_TYPE, value);
    start += (length + 3) & ~3;
  }
  return attributes;
}

export function decodeText(bytes: Uint8Array): string {
  const end = bytes.indexOf(0);
  return decoder.decode(end < 0 ? bytes : bytes.subarray(0, end));
}

/** @returns the error number in a response of type `ERROR`; 0 = success */
export function errorNumberOf({ payload }: Message): number {
  return -new DataView(payload.buffer, payload.byteOffset).getInt32(0, true);
}
