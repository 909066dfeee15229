/** One socket thread and its connections, as the main thread sees them. */
import type { Socket } from "node:net";
import { duplicate } from "../deno/sockets.ts";
import { decodeJson, encodeJson } from "../threads/channel.ts";
import { connectWorker, type WorkerChannel } from "../threads/worker_channel.ts";
import type { ByteSocket } from "../http2/socket.ts";
import { pemOf, type TlsServerConfig } from "../http2/tls_server.ts";
import { Message, type SocketProblem } from "./messages.ts";
import { RelayedSocket } from "./relayed_socket.ts";

const IDLE_MILLIS = 60_000;
/** Time to send the last responses when the server stops. */
const CLOSE_MILLIS = 1_000;

export interface SocketHandlers {
  /** Receives a connection of a thread, after its handshake. */
  readonly onRelayed: (socket: ByteSocket) => void;
  /** Receives an accepted socket that the main thread has to serve itself. */
  readonly onOwn: (socket: Socket) => void;
  readonly onError: (detail: string, address?: string) => void;
  /** Receives the failure of a thread. */
  readonly onWarning: (detail: string) => void;
}

export class SocketThread {
  readonly #handlers: SocketHandlers;
  readonly #onEnded: (error?: string) => void;
  readonly #worker: WorkerChannel;
  /** Accepted while the thread loads; null afterwards. */
  #waiting: Socket[] | null = [];
  /** By ID; null during the handshake. */
  readonly #sockets = new Map<number, RelayedSocket | null>();
  #lastId = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #onClosed: (() => void) | null = null;

  /** @param onEnded called once: when the thread is idle, is closed, or has failed */
  constructor(handlers: SocketHandlers, onEnded: (error?: string) => void) {
    this.#handlers = handlers;
    this.#onEnded = onEnded;
    const url = new URL("./socket_worker.ts", import.meta.url);
    this.#worker = connectWorker(new Worker(url, { type: "module" }), null, {
      onMessage: (kind, id, bytes) => this.#receive(kind, id, bytes),
      onError: (message) => this.#end(message),
    });
  }

  get connectionCount(): number {
    return this.#sockets.size + (this.#waiting?.length ?? 0);
  }

  /** @param socket accepted, and not read yet */
  adopt(socket: Socket): void {
    if (this.#waiting !== null) return void this.#waiting.push(socket);
    const fd = duplicate(socket);
    if (fd < 0) return this.#handlers.onOwn(socket);
    socket.destroy();
    if (this.#onClosed === null) clearTimeout(this.#timer);
    do this.#lastId = (this.#lastId + 1) >>> 0; while (this.#sockets.has(this.#lastId));
    this.#sockets.set(this.#lastId, null);
    this.#worker.channel.send(Message.adopt, this.#lastId, encodeJson(fd));
  }

  setTls(tls: TlsServerConfig): void {
    this.#worker.channel.send(Message.tls, 0, encodeJson({ ...tls, ...pemOf(tls) }));
  }

  /** Ends the thread after it has closed its connections. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#onClosed = resolve;
      this.#endAfter(this.#sockets.size === 0 ? 0 : CLOSE_MILLIS);
    });
  }

  #receive(kind: number, id: number, bytes: Uint8Array): void {
    switch (kind) {
      case Message.ready: {
        const waiting = this.#waiting!;
        this.#waiting = null;
        this.#endIfIdle();
        return waiting.forEach((socket) => this.adopt(socket));
      }
      case Message.problem: {
        const [detail, address] = decodeJson<SocketProblem>(bytes);
        return this.#handlers.onError(detail, address ?? undefined);
      }
      case Message.opened: {
        const socket = new RelayedSocket(this.#worker.channel, id, decodeJson(bytes));
        this.#sockets.set(id, socket);
        return this.#handlers.onRelayed(socket);
      }
      case Message.released:
        this.#sockets.get(id)?.disconnected();
        this.#sockets.delete(id);
        return this.#endIfIdle();
      default:
        return this.#sockets.get(id)?.receive(kind, bytes);
    }
  }

  #endIfIdle(): void {
    if (this.#sockets.size === 0) this.#endAfter(this.#onClosed === null ? IDLE_MILLIS : 0);
  }

  #endAfter(millis: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#end(), millis);
  }

  #end(error?: string): void {
    clearTimeout(this.#timer);
    this.#worker.terminate();
    this.#onEnded(error);
    for (const socket of this.#sockets.values()) socket?.disconnected();
    for (const socket of this.#waiting?.splice(0) ?? []) this.#handlers.onOwn(socket);
    this.#onClosed?.();
  }
}
