/**
 * The transport to a server's address: HTTP/2 if TLS negotiates it, otherwise HTTP/1.1. Remembers
 * the result: a server without HTTP/2 is contacted with HTTP/1.1 from then on.
 */
import { NotHttp2Error } from "../../../store/base/http2/client.ts";
import type { WatchStream } from "../../api/call.ts";
import type { KubeObject } from "../../api/meta.ts";
import { explainByClocks } from "../clock_difference.ts";
import { unreachable } from "./response.ts";
import { Http1Transport } from "./http1.ts";
import { Http2Transport } from "./http2.ts";
import { patient } from "./patient.ts";
import type { EventReader, Transport, TransportOptions, TransportRequest } from "./transport.ts";

/**
 * Selects the transport for an address.
 * Errors: throws TypeError if `server` is not an http or https URL.
 */
export function openTransport(options: TransportOptions): Transport {
  const { protocol } = new URL(options.server);
  if (protocol !== "http:" && protocol !== "https:") {
    throw new TypeError(`server must be an http or https URL, not "${options.server}"`);
  }
  const transport = new (protocol === "http:" ? Http1Transport : HttpsTransport)(options);
  return options.isPatient ? patient(transport, options) : transport;
}

class HttpsTransport implements Transport {
  readonly #options: TransportOptions;
  readonly #http2: Http2Transport;
  /** Selected when the first connection succeeds; null until then. */
  #chosen: Transport | null = null;
  #isClosed = false;

  constructor(options: TransportOptions) {
    this.#options = options;
    this.#http2 = new Http2Transport(options);
  }

  send<T>(request: TransportRequest): Promise<T> {
    const response: Promise<T> = this.#chosen !== null
      ? this.#chosen.send(request)
      : this.#choose().then((transport) => transport.send(request));
    return response.catch(this.#explain);
  }

  watch<T extends KubeObject>(path: string, reader?: EventReader<T>): Promise<WatchStream<T>> {
    const response: Promise<WatchStream<T>> = this.#chosen !== null
      ? this.#chosen.watch(path, reader)
      : this.#choose().then((transport) => transport.watch(path, reader));
    return response.catch(this.#explain);
  }

  /** Errors: always rejects, with ApiError. */
  readonly #explain = async (error: unknown): Promise<never> => {
    const { proxy, server } = this.#options;
    throw proxy === undefined ? await explainByClocks(error, server) : error;
  };

  close(): void {
    this.#isClosed = true;
    this.#http2.close();
    this.#chosen?.close();
  }

  /** Errors: rejects with ApiError. */
  async #choose(): Promise<Transport> {
    try {
      await this.#http2.connect();
    } catch (error) {
      if (!(error instanceof NotHttp2Error)) throw unreachable(error, this.#options.server);
      if (this.#isClosed) throw unreachable("the client was closed");
      return this.#chosen ??= new Http1Transport(this.#options);
    }
    return this.#chosen ??= this.#http2;
  }
}
