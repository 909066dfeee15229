/** One plain HTTP request and its response, the same over HTTP/1.1 and HTTP/2. */
import type { PeerIdentity } from "../http2/socket.ts";

export interface HttpExchange {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly peer: PeerIdentity;
  /** @param name in lower case */
  header(name: string): string | undefined;
  /** Bytes of the request's body; a view valid during the call. */
  onData: (bytes: Uint8Array) => void;
  onEnd: () => void;
  /** The client disconnected before the response was finished. */
  onLost: () => void;
  /** Called when the client has read the queued data, after `write` returned false. */
  onDrain: () => void;
  /** Added to every response; flat `[name, value, …]`. */
  addHeaders(fields: readonly string[]): void;
  /** Responds with a complete body. */
  answer(status: number, contentType: string, body: string | Uint8Array): void;
  /** Starts a streamed response. */
  begin(status: number, contentType: string): void;
  /** @returns false when the client is slow: stop until `onDrain` */
  write(bytes: Uint8Array): boolean;
  /** Ends a streamed response. */
  end(): void;
}

/** Sets the exchange's callbacks before it returns, and responds now or later. */
export type HttpHandler = (exchange: HttpExchange) => void;

export const ignore = (): void => {};
