/**
 * A TCP load balancer: distributes connections round-robin to available backends. If one side
 * closes a connection, the other side is closed, too. It does not read the data, or move a
 * connection to another backend.
 */

/** A number is a port of 127.0.0.1. */
type Backend = number | { readonly hostname: string; readonly port: number };

export class Balancer {
  readonly port: number;
  readonly #listener: Deno.TcpListener;
  readonly #backends: readonly Backend[];
  readonly #connections = new Set<Deno.TcpConn>();
  #next = 0;
  /** Connections made to each backend. */
  readonly accepted: number[];

  #waits: boolean;

  /** @param options.waits holds connections while no backend is available, as HAProxy can */
  constructor(backends: readonly Backend[], { waits = false } = {}) {
    this.#waits = waits;
    this.#backends = backends;
    this.accepted = backends.map(() => 0);
    this.#listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    this.port = this.#listener.addr.port;
    void this.#accept();
  }

  close(): void {
    this.#waits = false;
    this.#listener.close();
    for (const connection of this.#connections) end(connection);
  }

  async #accept(): Promise<void> {
    for await (const client of this.#listener) void this.#serve(client);
  }

  async #serve(client: Deno.TcpConn): Promise<void> {
    let backend = await this.#dial();
    while (backend === null && this.#waits) {
      await new Promise((resolve) => setTimeout(resolve, 100));
      backend = await this.#dial();
    }
    if (backend === null) return end(client);
    for (const one of [client, backend]) {
      one.setNoDelay(true);
      this.#connections.add(one);
    }
    const copy = (from: Deno.TcpConn, to: Deno.TcpConn) =>
      from.readable.pipeTo(to.writable).catch(() => {});
    await Promise.race([copy(client, backend), copy(backend, client)]);
    for (const one of [client, backend]) {
      end(one);
      this.#connections.delete(one);
    }
  }

  /** @returns null when no backend takes connections */
  async #dial(): Promise<Deno.TcpConn | null> {
    for (let tries = 0; tries < this.#backends.length; tries++) {
      const index = this.#next++ % this.#backends.length;
      const backend = this.#backends[index];
      try {
        const connection = await Deno.connect(
          typeof backend === "number" ? { hostname: "127.0.0.1", port: backend } : backend,
        );
        this.accepted[index]++;
        return connection;
      } catch {
        // The next one may.
      }
    }
    return null;
  }
}

function end(connection: Deno.TcpConn): void {
  try {
    connection.close();
  } catch {
    // The stream has closed it.
  }
}
