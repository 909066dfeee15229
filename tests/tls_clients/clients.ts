/** Every TLS client of the source, with a way to make it send data to a server. */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import * as z from "zod";
import { fetchRemote, upgradeRemote } from "../../agents/apiserver/aggregation/remote.ts";
import type { PemPair } from "../../agents/pki/certificates.ts";
import { connectNode } from "../../agents/apiserver/kubelets/node_connection.ts";
import { getStream } from "../../agents/apiserver/kubelets/remote_kubelets.ts";
import { Poster } from "../../agents/apiserver/outgoing/post.ts";
import { RemoteWebhook } from "../../agents/apiserver/outgoing/remote_webhook.ts";
import { WebhookCaller } from "../../agents/apiserver/outgoing/webhook_caller.ts";
import { fetchTrusting } from "../../agents/client/transport/fetch.ts";
import { Http1Transport } from "../../agents/client/transport/http1.ts";
import { Http2Transport } from "../../agents/client/transport/http2.ts";
import type { TransportOptions } from "../../agents/client/transport/transport.ts";
import { connectBackendTls } from "../../agents/addons/ingress/http/dial.ts";
import type { ExtenderConfig } from "../../agents/kube_scheduler/extenders/extender_config.ts";
import { ExtenderConnection } from "../../agents/kube_scheduler/extenders/extender_connection.ts";
import { systemClock as clock } from "../../agents/machine/clock.ts";
import { dialSpdy } from "../../agents/spdy/dial.ts";
import { RemoteCluster } from "../../agents/addons/ui/local/remote_cluster.ts";
import { callService } from "../../agents/operations/snapshots/s3/service.ts";
import { dial as dialPeer } from "../../store/peer/socket.ts";
import { Http2Client } from "../../store/base/http2/client.ts";
import { serveProxy } from "../fakes/forward_proxy.ts";
import { HOST } from "./certificates.ts";
import type { RecordingServer } from "./server.ts";

/** The settings of one request. */
export interface Trust {
  /** Absent = the system's CAs. */
  readonly ca?: string;
  readonly pair: PemPair;
  readonly serverName?: string;
  readonly insecure?: boolean;
}

/** Sends a request; it can fail for any reason, because only the server's record counts. */
export type Send = (trust: Trust) => Promise<unknown>;

export interface Client {
  readonly name: string;
  /** The source files that open its connections. */
  readonly files: readonly string[];
  /** The settings that it has in addition to `ca`. `system` = `ca` can be absent. */
  readonly has: readonly ("pair" | "serverName" | "insecure" | "system")[];
  /** Requests of one `Send` share a pool of connections, if the client has one. */
  open(server: RecordingServer, stack: AsyncDisposableStack): Send | Promise<Send>;
}

const API = "agents/apiserver/";
const TRANSPORT = "agents/client/transport/";
const user = { name: "someone", groups: [] };
const signal = new AbortController().signal;

function closing<T extends { close(): unknown }>(stack: AsyncDisposableStack, one: T): T {
  stack.defer(async () => void await one.close());
  return one;
}

async function proxyUrl(stack: AsyncDisposableStack): Promise<string> {
  return `http://127.0.0.1:${closing(stack, await serveProxy()).port}`;
}

/** Sends a request on a socket without waiting for its handshake, and closes it. */
async function exchange(socket: Duplex): Promise<void> {
  socket.write("GET / HTTP/1.1\r\n\r\n");
  await once(socket, "data").finally(() => socket.destroy());
}

function posterOf(proxy: boolean): Client["open"] {
  return async ({ url }, stack) => {
    const through = proxy ? { proxy: await proxyUrl(stack) } : {};
    const poster = closing(stack, new Poster(100));
    return ({ pair, ...trust }) =>
      poster.send({ ...trust, ...pair, ...through, url: new URL(url), body: "{}", signal });
  };
}

/** One client for each server name and `insecure`; its CA and its certificate are renewed. */
function renewing<T extends { close(): void }>(
  make: (options: TransportOptions) => T,
  send: (client: T) => Promise<unknown>,
  proxy = false,
): Client["open"] {
  return async ({ url: server }, stack) => {
    const through = proxy ? { proxy: await proxyUrl(stack) } : {};
    const clients = new Map<string, T>();
    let current = {};
    const credentials = { current: () => current };
    return ({ ca, pair, ...fixed }) => {
      current = { ca, certificate: pair.certificate, privateKey: pair.key };
      const key = JSON.stringify(fixed);
      const options = { ...fixed, ...through, server, credentials };
      if (!clients.has(key)) clients.set(key, closing(stack, make(options)));
      return send(clients.get(key)!);
    };
  };
}

const remoteOf = (port: number, { ca, insecure = false, serverName = HOST }: Trust) => (
  { hostname: HOST, port, serverName, isUnverified: insecure, ...(ca && { ca }) }
);
const kubeletDial = ({ ca, insecure, pair }: Trust) => (
  { tls: { cert: pair.certificate, key: pair.key, ca: insecure ? null : ca! } }
);
const GET = { method: "GET", path: "/" };
const ALL = ["pair", "serverName", "insecure", "system"] as const;

export const CLIENTS: readonly Client[] = [{
  name: "admission and conversion webhooks",
  files: [`${API}outgoing/webhook_caller.ts`],
  has: ["pair", "system"],
  open({ url }, stack) {
    let current: PemPair;
    const caller = closing(stack, new WebhookCaller(() => current));
    const parts = { body: "{}", seconds: 30, plugin: "MutatingAdmissionWebhook" } as const;
    return ({ ca = "", pair }) => {
      current = pair;
      return caller.post({ clock, watchCache: null as never }, { url, caBundle: btoa(ca) }, parts);
    };
  },
}, {
  name: "webhooks for authentication, authorization, audit and image policy",
  files: [`${API}outgoing/remote_webhook.ts`],
  has: ["pair", "serverName", "system"],
  open: ({ url: server }, stack) => ({ pair, ...trust }) =>
    closing(stack, new RemoteWebhook({ ...trust, ...pair, server }, clock))
      .ask("{}", 30_000, { attempts: 1, firstDelayMillis: 0, factor: 1 }),
}, {
  name: "scheduler extenders",
  files: ["agents/kube_scheduler/extenders/extender_connection.ts"],
  has: ALL,
  open: ({ url }, stack) => ({ ca: caData, pair, ...rest }) => {
    const tlsConfig = { ...rest, caData, certData: pair.certificate, keyData: pair.key };
    const config = { urlPrefix: url, enableHTTPS: false, httpTimeout: 30_000, tlsConfig };
    return closing(stack, new ExtenderConnection(config as ExtenderConfig, clock))
      .call("filter", {}, z.unknown());
  },
}, {
  name: "the connection pool of webhooks",
  files: [`${API}outgoing/post.ts`],
  has: ["pair", "serverName", "system"],
  open: posterOf(false),
}, {
  name: "webhooks through a proxy",
  files: [],
  has: ["pair", "serverName", "system"],
  open: posterOf(true),
}, {
  name: "OIDC issuers",
  files: [`${TRANSPORT}fetch.ts`, `${API}auth/jwt/provider.ts`],
  has: ["system"],
  open: ({ url }) => async ({ ca = null }) => (await fetchTrusting(url, { ca })).text(),
}, {
  name: "aggregated servers",
  files: [`${API}aggregation/remote.ts`, `${API}aggregation/documents.ts`],
  has: ALL,
  open({ port, received }, stack) {
    const sent: Trust[] = [];
    const send = (trust: Trust, name: string) => {
      const request = { path: "/", user: { ...user, name }, accept: "*/*", limitBytes: 100 };
      return fetchRemote(remoteOf(port, trust), trust.pair, request, signal);
    };
    // A request of the user `once` closes the pooled connection.
    stack.defer(async () => {
      for (const trust of sent) await send(trust, "once").then(() => received.pop());
    });
    return (trust) => send(trust, user.name).then(() => sent.push(trust));
  },
}, {
  name: "streams of aggregated servers",
  files: [],
  has: ALL,
  open: ({ port }) => async (trust) => {
    const request = { method: "GET", target: "/", headers: {}, user, protocol: "websocket" };
    const outgoing = upgradeRemote(remoteOf(port, trust), trust.pair, request);
    await once(outgoing.end(), "response").finally(() => outgoing.destroy());
  },
}, {
  name: "logs and metrics of kubelets",
  files: [`${API}kubelets/remote_kubelets.ts`],
  has: ["pair", "insecure"],
  open: ({ url }) => async (trust) =>
    new Response(await getStream(new URL(url), kubeletDial(trust), signal)).text(),
}, {
  name: "SPDY streams of kubelets",
  files: ["agents/spdy/dial.ts"],
  has: ["pair", "insecure"],
  open: ({ url }) => (trust) => dialSpdy(url, "v4.channel.k8s.io", kubeletDial(trust)),
}, {
  name: "the node proxy",
  files: [`${API}kubelets/node_connection.ts`],
  has: ["pair", "insecure"],
  open: ({ port }) => async (trust) =>
    exchange(await connectNode({ hostname: HOST, port, dial: kubeletDial(trust) }, () => true)),
}, {
  name: "store peers",
  files: ["store/peer/socket.ts"],
  has: ["pair", "system"],
  async open({ url }, stack) {
    const directory = await Deno.makeTempDir();
    stack.defer(() => Deno.remove(directory, { recursive: true }));
    const fileOf = (name: string, text: string) => {
      Deno.writeTextFileSync(join(directory, name), text);
      return join(directory, name);
    };
    return ({ ca, pair }) =>
      exchange(dialPeer(url, {
        certFile: fileOf("certificate", pair.certificate),
        keyFile: fileOf("key", pair.key),
        trustedCaFile: ca === undefined ? "" : fileOf("ca", ca),
        clientCertAuth: true,
      }, () => {}));
  },
}, {
  name: "the datastore",
  files: ["store/base/http2/client.ts"],
  has: ["pair", "serverName", "system"],
  open: ({ port }, stack) => async ({ pair, ...trust }) => {
    const tls = { ...trust, cert: pair.certificate, key: pair.key };
    const time = { now: () => performance.now(), after: clock.after, connectTimeoutMillis: 60_000 };
    closing(stack, await Http2Client.connect({ address: `${HOST}:${port}`, tls, ...time }));
  },
}, {
  name: "S3",
  files: ["agents/operations/snapshots/s3/service.ts"],
  has: ["system"],
  open: ({ url }) => ({ ca }) => {
    const credentials = () => Promise.resolve({ accessKeyId: "a", secretAccessKey: "s" });
    const options = { name: "s3", base: `${url}/b/`, region: "r", credentials, clock };
    return callService({ method: "GET", key: "k" }, { ...options, ...(ca && { ca }) });
  },
}, {
  name: "the API client with HTTP/2",
  files: [`${TRANSPORT}dial.ts`, `${TRANSPORT}http2.ts`],
  has: ALL,
  open: renewing((options) => new Http2Transport(options), (client) => client.send(GET)),
}, {
  name: "the API client with HTTP/1.1",
  files: [`${TRANSPORT}http1.ts`],
  has: ALL,
  open: renewing((options) => new Http1Transport(options), (client) => client.send(GET)),
}, {
  name: "the API client through a proxy",
  files: [],
  has: ALL,
  open: renewing((options) => new Http2Transport(options), (client) => client.send(GET), true),
}, {
  name: "requests of balsa ui",
  files: ["agents/addons/ui/local/remote_cluster.ts"],
  has: ALL,
  open: renewing(
    (options) => new RemoteCluster(options),
    (client) =>
      client.handle({ ...GET, query: "", header: () => undefined, body: Buffer.of(), user }),
  ),
}, {
  name: "WebSockets of balsa ui",
  files: [],
  has: ALL,
  open: renewing(
    (options) => new RemoteCluster(options),
    async (client) => once(await client.openSocket("/", "v5.channel.k8s.io"), "open"),
  ),
}, {
  name: "ingress backends with a BackendTLSPolicy",
  files: ["agents/addons/ingress/http/dial.ts"],
  has: ["pair", "serverName", "system"],
  open: ({ port }) => ({ ca = null, pair: clientPair, serverName: hostname = HOST }) => {
    const tls = { id: "", ca, clientPair, hostname, hostnames: [hostname], uris: [] };
    return exchange(connectBackendTls({ host: HOST, port }, tls, () => {}));
  },
}];

/** The other files that open TLS connections, and why they are not a row of `CLIENTS`. */
export const OTHERS: Readonly<Record<string, string>> = {
  "store/base/deno/private_members.ts": "its socket never connects",
  "store/base/tls/client.ts": "shared by all rows",
  "store/base/deno/open_request.ts": "shared by several rows",
  [`${TRANSPORT}send_request.ts`]: "shared by several rows",
  "store/base/tls/https_agent.ts": "shared by several rows",
  [`${TRANSPORT}proxy.ts`]: "trusts only the system's CAs, which have their own test",
  "agents/operations/status/observe_servers.ts": "sends no data; reports the verdict of connectTls",
  "agents/start/server/authority.ts":
    "unverified: reads the CA, and compares it with a token's hash",
  "agents/client/clock_difference.ts": "unverified: reads the Date header, without credentials",
  [`${API}http/proxy/backend.ts`]: "unverified as upstream: the proxy to pods and Services",
  [`${API}http/proxy/proxy.ts`]: "sends requests on the connections of backend.ts",
  "agents/kubelet/probes/tls_stream.ts": "unverified as upstream: HTTPS probes",
  "agents/addons/ingress/http/backends.ts":
    "unverified as ingress-nginx: backends without a policy",
  "agents/kubelet/cri/crio_config.ts": "no TLS: HTTP on the Unix socket of CRI-O",
  "agents/addons/ui/app/pages/forward_page.tsx": "runs in the browser",
  "agents/addons/ui/app/data/session.ts": "runs in the browser",
  "agents/addons/ui/app/data/scheduler_client.ts": "runs in the browser",
  "agents/addons/ui/scheduling/api_reader.ts": "runs in the browser",
  "agents/addons/ui/terminal/main.ts": "runs in the browser",
};
