/**
 * Buffers output for a socket, and sends the writes of one event loop turn in one call. It retains
 * no view of the caller's bytes.
 */
import { Buffer } from "node:buffer";
import type { ByteSocket } from "../../../../store/base/http2/socket.ts";
import { ignore } from "./exchange.ts";

const FIRST_BYTES = 4 * 1024;
/** A buffer that grew beyond this is not kept. */
const KEPT_BYTES = 64 * 1024;
/** `isFull` beyond this. */
const FULL_BYTES = 256 * 1024;

const encoder = new TextEncoder();

export class Output {
  /** Called when a full one is empty again. */
  onDrain: () => void = ignore;
  readonly #socket: ByteSocket;
  #buffer = Buffer.allocUnsafeSlow(FIRST_BYTES);
  #spare: Buffer<ArrayBuffer> | null = null;
  #length = 0;
  /** Given to the socket and not taken yet. */
  #leaving = 0;
  #isScheduled = false;
  #owesDrain = false;
  #isEnding = false;
  #isClosed = false;

  constructor(socket: ByteSocket) {
    this.#socket = socket;
  }

  /** Whether to wait for `onDrain`. */
  get isFull(): boolean {
    if (this.#length + this.#leaving < FULL_BYTES) return false;
    this.#owesDrain = true;
    return true;
  }

  /** @param text one character a byte */
  text(text: string): void {
    if (this.#isClosed || this.#isEnding) return;
    this.#reserve(text.length);
    const place = this.#buffer.subarray(this.#length, this.#length + text.length);
    // Faster; the buffer is too small if any character takes two bytes.
    const { read } = encoder.encodeInto(text, place);
    if (read < text.length) place.write(text, 0, "latin1");
    this.#length += text.length;
    this.#schedule();
  }

  bytes(bytes: Uint8Array): void {
    if (this.#isClosed || this.#isEnding) return;
    this.#reserve(bytes.length);
    this.#buffer.set(bytes, this.#length);
    this.#length += bytes.length;
    this.#schedule();
  }

  /** Closes the socket once it has taken everything. */
  end(): void {
    this.#isEnding = true;
    this.#schedule();
  }

  /** Closes the socket immediately. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#length = 0;
    this.#socket.close();
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.#buffer.length));
    larger.set(this.#buffer.subarray(0, this.#length));
    this.#buffer = larger;
  }

  #schedule(): void {
    if (this.#isScheduled || this.#leaving > 0 || this.#isClosed) return;
    this.#isScheduled = true;
    queueMicrotask(() => this.#flush());
  }

  #flush(): void {
    this.#isScheduled = false;
    if (this.#isClosed) return;
    if (this.#length === 0) {
      if (this.#isEnding) this.close();
      return;
    }
    const buffer = this.#buffer;
    this.#leaving = this.#length;
    this.#length = 0;
    this.#buffer = this.#spare ?? Buffer.allocUnsafeSlow(FIRST_BYTES);
    this.#spare = null;
    this.#socket.write(buffer.subarray(0, this.#leaving)).then(
      () => this.#left(buffer),
      // The reader of the socket is notified of its end.
      () => this.close(),
    );
  }

  #left(buffer: Buffer<ArrayBuffer>): void {
    this.#leaving = 0;
    if (buffer.length <= KEPT_BYTES) this.#spare = buffer;
    if (this.#length > 0 || this.#isEnding) return this.#flush();
    if (!this.#owesDrain) return;
    this.#owesDrain = false;
    this.onDrain();
  }
}
