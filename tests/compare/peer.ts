/** One of the two API servers, and its responses. */
import { parse } from "yaml";
import { parseExactJson } from "../../agents/api/large_integers.ts";
import { type Rewriting, rewritingFor } from "./earlier_versions.ts";
import { DEADLINE_MILLIS } from "../until.ts";

// deno-lint-ignore no-explicit-any
export type Json = any;

export type PeerName = "kubernetes" | "balsa";
export type Peers = Readonly<Record<PeerName, Peer>>;

const NO_RESPONSE = "the connection was closed without an answer";

export interface PeerResponse {
  readonly code: number;
  readonly type: string;
  readonly warnings: readonly string[];
  readonly headers: Headers;
  readonly text: string;
  /** The parsed body; undefined if it is not JSON. */
  readonly json: Json;
}

export interface Peer {
  readonly name: PeerName;
  readonly kubeconfig: string;
  readonly server: string;
  /** True for Kubernetes 1.34. */
  readonly isEarlier: boolean;
  /** @param body a string is sent as it is, another value as JSON */
  readonly send: (
    method: string,
    path: string,
    body?: unknown,
    headers?: Readonly<Record<string, string>>,
  ) => Promise<PeerResponse>;
  /** Events of a watch during some milliseconds after its response began; ends early when the server closes it. */
  readonly watch: (
    path: string,
    millis: number,
    headers?: Readonly<Record<string, string>>,
  ) => Promise<Json[]>;
}

/** @param kubeconfig names a client certificate, as the one of `balsa up` does */
export async function connect(
  name: PeerName,
  kubeconfig: string,
  isEarlier = false,
): Promise<Peer> {
  const config = parse(await Deno.readTextFile(kubeconfig));
  const { server, "certificate-authority-data": ca } = config.clusters[0].cluster;
  const user = config.users[0].user;
  const secure = Deno.createHttpClient({
    caCerts: [atob(ca)],
    cert: atob(user["client-certificate-data"]),
    key: atob(user["client-key-data"]),
  });
  const anonymous = Deno.createHttpClient({ caCerts: [atob(ca)] });
  const rewritingOf = (path: string) => rewritingFor(isEarlier ? path : "");
  const request = (
    method: string,
    path: string,
    body: unknown,
    headers: Readonly<Record<string, string>>,
    signal?: AbortSignal,
  ) => {
    const rewrite = rewritingOf(path).request;
    const isToken = Object.keys(headers).some((header) => /^authorization$/i.test(header));
    const options: RequestInit & { client: Deno.HttpClient } = {
      client: isToken ? anonymous : secure,
      method,
      headers,
      redirect: "manual",
      signal,
      body: body === undefined
        ? body
        : rewrite(typeof body === "string" ? body : JSON.stringify(body)),
    };
    return fetch(server + rewrite(path), options);
  };
  return {
    name,
    kubeconfig,
    server,
    isEarlier,
    send: async (method, path, body, headers = {}) => {
      const response = await request(method, path, body, headers).catch((error) => {
        // The server closes the connection when a request makes it panic.
        if (!(error instanceof TypeError)) throw error;
        return new Response(NO_RESPONSE, { status: 599 });
      });
      return await responseOf(response, rewritingOf(path));
    },
    watch: async (path, millis, headers = {}) => {
      const abort = new AbortController();
      let timer = setTimeout(() => abort.abort(), DEADLINE_MILLIS);
      const lines: Json[] = [];
      try {
        const response = await request("GET", path, undefined, headers, abort.signal);
        clearTimeout(timer);
        timer = setTimeout(() => abort.abort(), millis);
        if (response.status !== 200) return [await response.json()];
        for await (const line of linesOf(response.body!)) {
          lines.push(parseExactJson(rewritingOf(path).answer(line)));
        }
        lines.push("END");
      } catch (error) {
        if (!abort.signal.aborted) throw error;
      } finally {
        clearTimeout(timer);
      }
      return lines;
    },
  };
}

async function responseOf(response: Response, rewriting: Rewriting): Promise<PeerResponse> {
  const text = rewriting.answer(await response.text());
  // Several headers arrive as one, separated by commas; each begins with its code and agent.
  const warnings = response.headers.get("warning")?.split(/, (?=299 - )/) ?? [];
  return {
    code: response.status,
    type: response.headers.get("content-type") ?? "",
    warnings: warnings.filter((warning) => !rewriting.causes(warning)),
    headers: response.headers,
    text,
    json: parseJson(text),
  };
}

function parseJson(text: string): Json {
  try {
    return parseExactJson(text);
  } catch {
    return undefined;
  }
}

async function* linesOf(stream: ReadableStream<Uint8Array>): AsyncGenerator<string> {
  let rest = "";
  for await (const chunk of stream.pipeThrough(new TextDecoderStream() as never)) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop()!;
    yield* lines.filter((line) => line !== "");
  }
}
