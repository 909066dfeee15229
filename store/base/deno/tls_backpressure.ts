/**
 * Makes a paused socket of `node:tls` stop reading, as in Node.js. In Deno 2.9 it only stops emitting
 * data: it reads and decrypts whatever the peer sends, and keeps all of it in memory.
 */
import { TLSSocket } from "node:tls";

interface Handle {
  readStart(): number;
  readStop(): number;
}

interface TlsHandle extends Handle {
  /** The handle of the encrypted bytes. */
  readonly _parent?: Partial<Handle> | null;
  isEstablished?(): boolean;
}

interface Wrapping {
  _wrapHandle?: (this: unknown, ...args: unknown[]) => TlsHandle;
}

let isEnabled = false;

/** Applies to all TLS sockets that this thread creates from now on, also those of clients. */
export function enableTlsBackpressure(): void {
  if (isEnabled) return;
  isEnabled = true;
  const prototype = TLSSocket.prototype as Wrapping;
  const wrap = prototype._wrapHandle;
  if (wrap === undefined) return;
  // The class of the handles is not exported, so it is taken from the first one.
  prototype._wrapHandle = function (...args) {
    const handle = wrap.apply(this, args);
    prototype._wrapHandle = wrap;
    passOnPauses(Object.getPrototypeOf(handle));
    return handle;
  };
}

function passOnPauses(prototype: TlsHandle): void {
  const { readStart, readStop } = prototype;
  const stopped = new WeakSet<TlsHandle>();
  prototype.readStop = function (this: TlsHandle) {
    // A handshake has to continue even if the reader is paused.
    if (!stopped.has(this) && this.isEstablished?.()) {
      stopped.add(this);
      this._parent?.readStop?.();
    }
    return readStop.call(this);
  };
  prototype.readStart = function (this: TlsHandle) {
    // First, because delivering the buffered data can pause the socket again.
    if (stopped.delete(this)) this._parent?.readStart?.();
    return readStart.call(this);
  };
}
