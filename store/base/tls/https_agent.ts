/** HTTPS requests whose connections `connectTls` opens and verifies. */
import { Agent, type RequestOptions } from "node:https";
import type { TLSSocket } from "node:tls";
import { connectTls, type TlsClient } from "./client.ts";

type Options = RequestOptions & { readonly tlsClient?: TlsClient };

/** Shares a connection only among requests whose TLS settings are all equal. */
export class HttpsAgent extends Agent {
  override getName({ host, port, tlsClient }: Options = {}): string {
    return JSON.stringify([host, port, tlsClient]);
  }

  override createConnection({ host, port, timeout, tlsClient = {} }: Options): TLSSocket {
    const socket = connectTls({ host: host!, port: Number(port) }, tlsClient);
    if (timeout !== undefined) socket.setTimeout(timeout);
    return socket;
  }
}

/**
 * The options for `request` of `node:https`.
 * @param agent default: a connection for this request only
 */
export function httpsOptions(tlsClient: TlsClient, agent: HttpsAgent = new HttpsAgent()): Options {
  return { agent, tlsClient };
}
