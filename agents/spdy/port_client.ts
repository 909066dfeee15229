/**
 * Connections to ports of a pod, through the streaming server of its runtime or its kubelet.
 * Source: portforward.k8s.io (client-go tools/portforward/portforward.go), v1.36.
 */
import { readText } from "./client_sessions.ts";
import { type DialOptions, dialSpdy } from "./dial.ts";
import type { SpdySession } from "./session.ts";
import type { ByteDuplex } from "./streams.ts";

export const PORT_FORWARD_PROTOCOL = "portforward.k8s.io";

/** Errors: rejects if the server rejects the request. */
export function dialPorts(url: string, options: DialOptions = {}): Promise<SpdySession> {
  return dialSpdy(url, PORT_FORWARD_PROTOCOL, options);
}

/**
 * One connection to a port; each direction ends separately.
 * @param client without one, the connection has a session of its own
 * Errors: rejects with the error of `dial`; a later failure ends the readable with its message.
 */
export async function openPort(
  dial: () => Promise<SpdySession>,
  port: number,
  client?: PortClient,
): Promise<ByteDuplex> {
  if (client !== undefined) return await client.open(dial, port);
  const session = await dial();
  return openPair(session, { port: String(port), requestid: "0" }, () => session.close());
}

/** Opens the connections of one client to one pod in a single session, which saves the handshakes. */
export class PortClient {
  #session: Promise<SpdySession> | null = null;
  #requests = 0;
  #isClosed = false;

  /** @param dial called for the first connection, and after the session has failed */
  async open(dial: () => Promise<SpdySession>, port: number): Promise<ByteDuplex> {
    if (this.#isClosed) throw new Error("the client has disconnected");
    if (this.#session === null) {
      const forget = () => void (this.#session = null);
      this.#session = dial();
      this.#session.then(({ done }) => done).then(forget, forget);
    }
    const headers = { port: String(port), requestid: String(this.#requests++) };
    return openPair(await this.#session, headers);
  }

  close(): void {
    this.#isClosed = true;
    this.#session?.then((session) => session.close(), () => {});
  }
}

function openPair(
  session: SpdySession,
  headers: { readonly port: string; readonly requestid: string },
  onEnd: () => void = () => {},
): ByteDuplex {
  const [errors, data] = ["error", "data"].map((streamtype) =>
    session.open(new Map(Object.entries({ streamtype, ...headers })))
  );
  const failure = readText(errors);
  const reader = data.readable.getReader();
  const end = () => {
    data.reset();
    errors.reset();
    onEnd();
  };
  const readable = new ReadableStream<Uint8Array>({
    async pull(controller) {
      let cause: unknown = null;
      try {
        const { done, value } = await reader.read();
        if (!done) return controller.enqueue(value);
      } catch (error) {
        cause = error;
      }
      const text = await failure;
      end();
      if (text === "" && cause === null) controller.close();
      else controller.error(text === "" ? cause : new Error(text));
    },
    cancel() {
      // Drops unread data, which could block the session.
      reader.cancel().catch(() => {});
      end();
    },
  }, { highWaterMark: 0 });
  return { readable, writable: data.writable };
}
