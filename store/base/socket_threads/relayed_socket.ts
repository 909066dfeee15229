/**
 * One end of a connection's bytes on a channel between two threads. Each end limits its bytes in
 * flight, so a slow client or a busy server pauses the other end, like a TCP window.
 */
import { setImmediate } from "node:timers";
import { joinBytes } from "../join_bytes.ts";
import type { Channel } from "../threads/channel.ts";
import type { ByteSocket, PeerIdentity } from "../http2/socket.ts";
import { Message } from "./messages.ts";

const CREDIT_BYTES = 64 * 1024;
const WINDOW_BYTES = 4 * CREDIT_BYTES;

type OnRead = (bytes: Uint8Array) => void | Promise<void>;

export class RelayedSocket implements ByteSocket {
  readonly peer: PeerIdentity;
  readonly #channel: Channel;
  readonly #id: number;
  #onRead: OnRead | null = null;
  #onEnd: (() => void) | null = null;
  /** Received while the reader was busy. */
  readonly #queue: Uint8Array[] = [];
  #isReading = false;
  #hasEnded = false;
  #isClosed = false;
  /** Bytes that were sent, and bytes that were consumed, without a credit so far. */
  #sentBytes = 0;
  #consumedBytes = 0;
  #onCredit: (() => void) | null = null;

  constructor(channel: Channel, id: number, peer: PeerIdentity) {
    this.#channel = channel;
    this.#id = id;
    this.peer = peer;
  }

  start(onRead: OnRead, onEnd: () => void): void {
    this.#onRead = onRead;
    this.#onEnd = onEnd;
    this.#continue();
  }

  /** One write at a time. */
  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; at += CREDIT_BYTES) {
      if (this.#isClosed) throw new Error("socket closed");
      const full = this.forward(bytes.subarray(at, at + CREDIT_BYTES));
      if (full !== undefined) await full;
    }
  }

  /** Sends all bytes immediately. @returns when to send more, if not immediately */
  forward(bytes: Uint8Array): Promise<void> | undefined {
    if (this.#isClosed) return undefined;
    this.#channel.send(Message.data, this.#id, bytes);
    this.#sentBytes += bytes.length;
    if (this.#sentBytes < WINDOW_BYTES) return undefined;
    return new Promise((resolve) => this.#onCredit = resolve);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#channel.send(Message.close, this.#id);
    this.#stopWriting();
    this.#queue.length = 0;
    queueMicrotask(() => this.#endReading());
  }

  abort(): void {
    if (!this.#isClosed) this.#channel.send(Message.abort, this.#id);
    this.close();
  }

  /** Handles a message of the other end. */
  receive(kind: number, bytes: Uint8Array): void {
    if (kind === Message.data) {
      if (this.#isClosed) return;
      if (this.#isReading || this.#onRead === null) this.#queue.push(bytes.slice());
      else this.#read(bytes);
    } else if (kind === Message.credit) {
      this.#sentBytes -= CREDIT_BYTES;
      if (this.#sentBytes < WINDOW_BYTES) this.#onCredit?.();
    } else if (kind === Message.end) {
      // As on a real socket, the server can respond to the last bytes before it sees the end.
      setImmediate(() => this.#endReading());
    } else this.disconnected();
  }

  /** The other end is gone. Bytes that it has sent are still delivered. */
  disconnected(): void {
    this.#stopWriting();
    this.#endReading();
  }

  #endReading(): void {
    this.#hasEnded = true;
    this.#continue();
  }

  #stopWriting(): void {
    this.#isClosed = true;
    this.#onCredit?.();
  }

  #read(bytes: Uint8Array): void {
    const { length } = bytes;
    const busy = this.#onRead!(bytes);
    if (busy === undefined) return this.#credit(length);
    this.#isReading = true;
    // A busy reader continues with the same bytes.
    this.#channel.retain();
    void busy.then(() => {
      this.#isReading = false;
      this.#credit(length);
      this.#continue();
    });
  }

  #credit(length: number): void {
    this.#consumedBytes += length;
    for (; this.#consumedBytes >= CREDIT_BYTES; this.#consumedBytes -= CREDIT_BYTES) {
      this.#channel.send(Message.credit, this.#id);
    }
  }

  /** Delivers the queued bytes, then the end. */
  #continue(): void {
    if (this.#isReading || this.#onRead === null) return;
    if (this.#queue.length > 0) this.#read(joinBytes(this.#queue.splice(0)));
    if (this.#isReading || !this.#hasEnded) return;
    const onEnd = this.#onEnd;
    this.#onEnd = null;
    onEnd?.();
  }
}
