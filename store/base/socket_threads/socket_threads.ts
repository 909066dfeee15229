/**
 * Divides the connections of one listener among socket threads. A thread starts when it is needed,
 * and ends a minute after its last connection: a server with a single client has none, and responds
 * without the delay of another thread.
 */
import type { Socket } from "node:net";
import { canStartWorker } from "../deno/worker_start.ts";
import type { TlsServerConfig } from "../http2/tls_server.ts";
import { type SocketHandlers, SocketThread } from "./socket_thread.ts";

/** Connections that the main thread serves itself before it uses threads. */
const OWN_CONNECTIONS = 1;
/** No thread starts for this long after one has failed, for example with too many open files. */
const RETRY_MILLIS = 60_000;

export class SocketThreads {
  readonly #threads = new Set<SocketThread>();
  readonly #handlers: SocketHandlers;
  readonly #limit: number;
  #tls: TlsServerConfig | null;
  #ownConnections = 0;
  #failedAtMillis = -Infinity;

  /**
   * @param limit maximum number of threads
   * @param tls null on a port without TLS
   */
  constructor(limit: number, tls: TlsServerConfig | null, handlers: SocketHandlers) {
    this.#limit = limit;
    this.#tls = tls;
    const onOwn = (socket: Socket) => {
      this.#ownConnections++;
      socket.once("close", () => this.#ownConnections--);
      handlers.onOwn(socket);
    };
    this.#handlers = { ...handlers, onOwn };
  }

  /** @param socket accepted, and not read yet */
  accept(socket: Socket): void {
    const thread = this.#ownConnections < OWN_CONNECTIONS ? undefined : this.#leastUsed();
    if (thread === undefined) this.#handlers.onOwn(socket);
    else thread.adopt(socket);
  }

  setTls(tls: TlsServerConfig): void {
    this.#tls = tls;
    for (const thread of this.#threads) thread.setTls(tls);
  }

  /** Ends the threads after they have closed their connections. */
  async close(): Promise<void> {
    await Promise.all([...this.#threads].map((thread) => thread.close()));
  }

  /** Starts another thread if each one has a connection. */
  #leastUsed(): SocketThread | undefined {
    const [least] = [...this.#threads].sort((a, b) => a.connectionCount - b.connectionCount);
    const isEnough = least?.connectionCount === 0 || this.#threads.size >= this.#limit;
    const hasFailed = performance.now() - this.#failedAtMillis < RETRY_MILLIS;
    if (isEnough || hasFailed || !canStartWorker()) return least;
    const thread = new SocketThread(this.#handlers, (error) => {
      this.#threads.delete(thread);
      if (error === undefined) return;
      this.#failedAtMillis = performance.now();
      this.#handlers.onWarning(`a socket thread failed; the next can start in a minute: ${error}`);
    });
    if (this.#tls !== null) thread.setTls(this.#tls);
    this.#threads.add(thread);
    return thread;
  }
}
