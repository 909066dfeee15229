/** Bytes written front to back, into memory that grows. */
export class GrowingBytes {
  protected bytes: Uint8Array<ArrayBuffer>;
  protected length = 0;

  constructor(firstBytes: number) {
    this.bytes = new Uint8Array(firstBytes);
  }

  protected reserve(count: number): void {
    if (this.length + count <= this.bytes.length) return;
    const grown = new Uint8Array(Math.max(this.bytes.length * 2, this.length + count));
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
  }

  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.bytes.set(bytes, this.length);
    this.length += bytes.length;
  }

  /** Like `raw` of a subarray, whose creation takes longer than copying a few bytes. */
  copy(from: Uint8Array, start: number, end: number): void {
    if (end - start > 96) return this.raw(from.subarray(start, end));
    this.reserve(end - start);
    const { bytes } = this;
    let at = this.length;
    while (start < end) bytes[at++] = from[start++];
    this.length = at;
  }

  /** @returns a view of the bytes so far, and starts again */
  take(): Uint8Array {
    const bytes = this.bytes.subarray(0, this.length);
    this.length = 0;
    return bytes;
  }

  /** @returns a copy of the written bytes from an offset on */
  finish(start = 0): Uint8Array<ArrayBuffer> {
    return this.bytes.slice(start, this.length);
  }
}
