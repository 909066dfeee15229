/**
 * Calls of a worker that block it until the main thread has responded, for code that can't await.
 * The main thread never waits for a worker, so they can't deadlock.
 *
 *   buffer := state i32, length i32, bytes of the request or of its response
 */

const [STATE, LENGTH] = [0, 1];
const [IDLE, REQUESTED, CLOSED] = [0, 1, 2];
const HEAD_BYTES = 8;
/** Only addresses are reserved for it. */
const MAX_BYTES = 64 * 1024 * 1024;

/** `postMessage` can send it to a worker. */
export function createMailbox(): SharedArrayBuffer {
  return new SharedArrayBuffer(HEAD_BYTES, { maxByteLength: MAX_BYTES });
}

/** Errors: throws if the mailbox is closed. */
export function callBlocking(mailbox: SharedArrayBuffer, request: Uint8Array): Uint8Array {
  const head = headOf(mailbox);
  write(mailbox, request);
  Atomics.compareExchange(head, STATE, IDLE, REQUESTED);
  Atomics.notify(head, STATE);
  while (Atomics.load(head, STATE) === REQUESTED) Atomics.wait(head, STATE, REQUESTED);
  if (Atomics.load(head, STATE) === CLOSED) throw new Error("the main thread takes no more calls");
  return read(mailbox);
}

/**
 * @param respond must not throw
 * @returns closes the mailbox
 */
export function serveMailbox(
  mailbox: SharedArrayBuffer,
  respond: (request: Uint8Array) => Uint8Array,
): () => void {
  const head = headOf(mailbox);
  const serve = async () => {
    for (;;) {
      await Atomics.waitAsync(head, STATE, IDLE).value;
      const state = Atomics.load(head, STATE);
      if (state === CLOSED) return;
      if (state === IDLE) continue;
      write(mailbox, respond(read(mailbox)));
      Atomics.compareExchange(head, STATE, REQUESTED, IDLE);
      Atomics.notify(head, STATE);
    }
  };
  void serve();
  return () => {
    Atomics.store(head, STATE, CLOSED);
    Atomics.notify(head, STATE);
  };
}

function headOf(mailbox: SharedArrayBuffer): Int32Array {
  return new Int32Array(mailbox, 0, HEAD_BYTES / 4);
}

function write(mailbox: SharedArrayBuffer, bytes: Uint8Array): void {
  if (mailbox.byteLength < HEAD_BYTES + bytes.length) mailbox.grow(HEAD_BYTES + bytes.length);
  new Uint8Array(mailbox, HEAD_BYTES, bytes.length).set(bytes);
  headOf(mailbox)[LENGTH] = bytes.length;
}

function read(mailbox: SharedArrayBuffer): Uint8Array {
  return new Uint8Array(new Uint8Array(mailbox, HEAD_BYTES, headOf(mailbox)[LENGTH]));
}
