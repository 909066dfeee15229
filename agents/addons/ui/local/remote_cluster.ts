/** Forwards the requests of pages with the credentials of a kubeconfig, which never reach a browser. */
import type { Agent, ClientRequest, IncomingMessage } from "node:http";
// @ts-types="@types/ws"
import { WebSocket } from "ws";
import type { WatchStream } from "../../../api/call.ts";
import { ApiError, serviceUnavailable, unauthorized } from "../../../api/status.ts";
import { encodeUtf8 } from "../../../api/text/utf8.ts";
import { bodyHeaders, sendBody, streamOf } from "../../../apiserver/outgoing/bodies.ts";
import {
  answeredHeaders,
  type Headers,
  passedHeaders,
} from "../../../apiserver/outgoing/passed_headers.ts";
import { joinUpgrade } from "../../../apiserver/outgoing/tunnel.ts";
import {
  type ApiRequest,
  type ApiResponse,
  type ByteStream,
  JSON_TYPE,
  upgradedResponse,
} from "../../../apiserver/requests/message.ts";
import type { Credentials } from "../../../client/transport/credentials.ts";
import { openAgent, openRequest } from "../../../client/transport/http1.ts";
import { openTransport } from "../../../client/transport/https.ts";
import {
  ShownCredentials,
  type Transport,
  type TransportOptions,
} from "../../../client/transport/transport.ts";
import { TABLE } from "../app/data/media_types.ts";
import type { Backend } from "./serve.ts";

const UNAUTHORIZED = 401;

export class RemoteCluster implements Backend {
  readonly prefix = "/";
  readonly #options: TransportOptions;
  readonly #credentials: ShownCredentials;
  readonly #agent: Agent;
  /** The watches of all pages share its connection. */
  readonly #watches: Transport;

  constructor(options: TransportOptions) {
    this.#options = options;
    this.#credentials = new ShownCredentials(options);
    // A response that a page abandons would keep its connection from the next request.
    this.#agent = openAgent(options, { keepAlive: false });
    const headers = [...options.headers ?? [], ["accept", TABLE] as const];
    this.#watches = openTransport({ ...options, headers });
  }

  close(): void {
    this.#agent.destroy();
    this.#watches.close();
  }

  async handle(request: ApiRequest): Promise<ApiResponse> {
    const { server } = this.#options;
    try {
      return await (isTableWatch(request) ? this.#watch(request) : this.#forward(request));
    } catch (error) {
      if (error instanceof ApiError && error.code !== UNAUTHORIZED) throw error;
      // With 401 the page would end its own session, which is still valid.
      throw serviceUnavailable(
        error instanceof ApiError
          ? `${server} rejects the credentials of the kubeconfig`
          : `${server}: ${error instanceof Error ? error.message : error}`,
      );
    }
  }

  /** Errors: rejects with ApiError if there are no credentials. */
  async openSocket(path: string, protocol: string): Promise<WebSocket> {
    const shown = await this.#credentials.current();
    const url = this.#options.server.replace(/^http/, "ws").replace(/\/$/, "") + path;
    return new WebSocket(url, protocol, { ...this.#settingsOf(shown, {}) });
  }

  async #watch({ path, query }: ApiRequest): Promise<ApiResponse> {
    const stream = linesOf(await this.#watches.watch(`${path}?${query}`));
    return { status: 200, contentType: JSON_TYPE, headers: [], body: { kind: "stream", stream } };
  }

  async #forward(request: ApiRequest): Promise<ApiResponse> {
    const { upgrade } = request;
    const shown = await this.#credentials.current();
    if (upgrade !== undefined) {
      const headers = { connection: "Upgrade", upgrade: request.header("upgrade") ?? "" };
      const status = await joinUpgrade(this.#open(request, shown, headers), upgrade);
      return upgradedResponse(status, upgrade.socket);
    }
    const outgoing = this.#open(request, shown, bodyHeaders(request));
    const answered = Promise.withResolvers<IncomingMessage>();
    outgoing.on("response", answered.resolve).on("error", answered.reject);
    sendBody(outgoing, request);
    const incoming = await answered.promise;
    if (incoming.statusCode === UNAUTHORIZED) {
      incoming.destroy();
      this.#credentials.failed(unauthorized(), shown);
      throw unauthorized();
    }
    return {
      status: incoming.statusCode ?? 502,
      contentType: incoming.headers["content-type"] ?? "",
      headers: answeredHeaders(incoming),
      body: { kind: "stream", stream: streamOf(incoming) },
    };
  }

  #open(request: ApiRequest, shown: Credentials, more: Headers): ClientRequest {
    const { method, path, query } = request;
    const base = new URL(this.#options.server);
    const headers: Headers = { ...passedHeaders(request), ...more, host: base.host };
    // These describe the page and this machine, not a client of the cluster.
    for (const name of Object.keys(headers)) {
      if (/^(origin|cookie|sec-fetch-)/.test(name)) delete headers[name];
    }
    return openRequest({
      protocol: base.protocol,
      method,
      hostname: base.hostname.replace(/^\[|\]$/g, ""),
      port: base.port || (base.protocol === "https:" ? 443 : 80),
      path: base.pathname.replace(/\/$/, "") + path + (query === "" ? "" : `?${query}`),
      ...this.#settingsOf(shown, headers),
    });
  }

  /** The kubeconfig's headers include those of impersonation, which limit the user. */
  #settingsOf({ authorization, ca, certificate, privateKey }: Credentials, given: Headers) {
    const headers = {
      ...given,
      ...authorization === undefined ? {} : { authorization },
    } as Headers;
    for (const [name, fields] of Map.groupBy(this.#options.headers ?? [], ([name]) => name)) {
      headers[name] = fields.map(([, value]) => value);
    }
    return { headers, agent: this.#agent, cert: certificate, key: privateKey, ca };
  }
}

function isTableWatch({ header, method, query, upgrade }: ApiRequest): boolean {
  return method === "GET" && upgrade === undefined && header("accept") === TABLE &&
    new URLSearchParams(query).get("watch") === "true";
}

/** A failure of the watch becomes its last event. */
function linesOf(watch: WatchStream): ByteStream {
  const encode = (events: readonly object[]) =>
    encodeUtf8(events.map((event) => `${JSON.stringify(event)}\n`).join(""));
  return {
    close: () => watch.close(),
    async *[Symbol.asyncIterator]() {
      try {
        for await (const events of watch) yield encode(events);
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        yield encode([{ type: "ERROR", object: error.status }]);
      }
    },
  };
}
