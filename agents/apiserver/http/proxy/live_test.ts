/**
 * Tests of the proxy over real sockets, with HTTP/1.1 and HTTP/2, to backends with and without TLS:
 * headers, streamed bodies and WebSockets.
 */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { createServer as createTlsServer, request } from "node:https";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";
// @ts-types="@types/ws"
import { WebSocket, WebSocketServer } from "ws";
import { podNamed, type RealApi, startRealApi } from "../../../../tests/fakes/api_server.ts";
import { until } from "../../../../tests/until.ts";
import { issueCertificate } from "../../../pki/certificates.ts";
import type { KubeletPort } from "../../interfaces.ts";

const PROXY = "/api/v1/namespaces/default/pods/p/proxy";
const SECURE = "/api/v1/namespaces/default/pods/https:p:tls/proxy";
const none = () => Promise.reject(new Error("not here"));

/** Open connections of requests that get no response. */
const held = new Set<unknown>();

function hold({ socket }: IncomingMessage): void {
  held.add(socket);
  const forget = () => void held.delete(socket);
  socket.on("end", forget).on("close", forget).resume();
}

/** The server in a pod: returns the received request, and echoes bodies as they arrive. */
function answer(message: IncomingMessage, response: ServerResponse): void {
  switch (message.url) {
    case "/head":
      response.setHeader("set-cookie", ["a=1", "b=2"]);
      response.setHeader("access-control-allow-origin", "*");
      response.setHeader("x-own", "yes");
      return void response.end(JSON.stringify(message.headers));
    case "/page":
      response.writeHead(200, { "content-type": "text/html", "content-encoding": "gzip" });
      return void response.end(gzipSync('<a href="/x">x</a>'));
    case "/poll":
      return hold(message);
    case "/refuse":
      return void response.writeHead(413).end("too much");
    case "/broken":
      response.writeHead(200, { "content-length": 100 });
      return void response.write("half", () => response.destroy());
    default:
      response.writeHead(200, { "content-type": "application/octet-stream" });
      response.flushHeaders();
      message.pipe(response);
  }
}

interface Live {
  readonly api: RealApi;
  readonly port: number;
  readonly tls: { readonly ca: string; readonly cert: string; readonly key: string };
}

async function withPod(run: (live: Live) => Promise<void>): Promise<void> {
  const ports: number[] = [];
  const kubelets: KubeletPort = {
    logs: none,
    exec: none,
    attach: none,
    portForward: none,
    connectPod: (_request, port) => Deno.connect({ port: ports[port === 443 ? 1 : 0] }),
  };
  const api = await startRealApi({ port: 0, startMillis: Date.now(), kubelets });
  const { ca, admin } = api.server.pki;
  const { certificate: cert, key } = await issueCertificate(ca, {
    subject: { commonName: "pod" },
    usage: "server",
    nowMillis: Date.now(),
    lifetimeMillis: 600_000,
  });
  const servers = [createServer(answer), createTlsServer({ cert, key }, answer)];
  const sockets = new WebSocketServer({ noServer: true, handleProtocols: () => "shout" });
  for (const server of servers) {
    server.on("upgrade", (message, socket, head) => {
      if (message.url === "/poll") return hold(message);
      sockets.handleUpgrade(message, socket, head as Buffer, (opened) => {
        opened.on(
          "message",
          (data) => opened.send(`${message.url}: ${String(data).toUpperCase()}`),
        );
      });
    });
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    ports.push((server.address() as AddressInfo).port);
  }
  try {
    const port = await api.server.listen();
    const pod = podNamed("p");
    const named = [{ containerPort: 80 }, { name: "tls", containerPort: 443 }];
    const containers = [{ ...pod.spec.containers[0], ports: named }];
    await api.ask("POST", "/api/v1/namespaces/default/pods", { ...pod, spec: { containers } });
    const user = { name: "system:kube-scheduler", groups: [] };
    await api.server.port.bindMany(user, [{ namespace: "default", name: "p", nodeName: "n1" }]);
    const tls = { ca: ca.certificate, cert: admin.certificate, key: admin.key };
    await run({ api, port, tls });
  } finally {
    await api.close();
    for (const server of servers) {
      server.closeAllConnections();
      server.close();
    }
  }
}

function podTest(name: string, run: (live: Live) => Promise<void>): void {
  // Sockets close shortly after their streams.
  Deno.test({ name, sanitizeOps: false, sanitizeResources: false, fn: () => withPod(run) });
}

/** One request, whose body can be written while the response is read. */
interface Exchange {
  write(bytes: Uint8Array): Promise<void>;
  end(): void;
  readonly status: Promise<number>;
  readonly headers: Promise<Readonly<Record<string, string | string[] | undefined>>>;
  readonly body: AsyncIterable<Uint8Array>;
}

type Open = (
  live: Live,
  method: string,
  path: string,
  headers?: Record<string, string | string[]>,
) => Exchange;

const overHttp1: Open = ({ port, tls }, method, path, headers = {}) => {
  const exchange = request({
    ...tls,
    host: "127.0.0.1",
    port,
    method,
    path,
    headers,
    agent: false,
  });
  const answered = once(exchange, "response").then(([one]) => one as IncomingMessage);
  return {
    write: (bytes) => new Promise((resolve) => exchange.write(bytes, () => resolve())),
    end: () => void exchange.end(),
    status: answered.then((one) => one.statusCode!),
    headers: answered.then((one) => one.headers),
    body: { [Symbol.asyncIterator]: () => bodyOf(answered) },
  };
};

async function* bodyOf(answered: Promise<IncomingMessage>): AsyncGenerator<Uint8Array> {
  for await (const chunk of await answered) yield chunk as Uint8Array;
}

const overHttp2: Open = ({ port, tls }, method, path, headers = {}) => {
  const session = connectHttp2(`https://127.0.0.1:${port}`, tls);
  const exchange = session.request(
    { ":method": method, ":path": path, ...headers },
    { endStream: false },
  );
  const answered = once(exchange, "response").then(([head]) => head);
  exchange.on("close", () => session.close());
  return {
    write: (bytes) => new Promise((resolve) => exchange.write(bytes, () => resolve())),
    end: () => void exchange.end(),
    status: answered.then((head) => Number(head[":status"])),
    headers: answered,
    body: exchange as AsyncIterable<Uint8Array>,
  };
};

const PROTOCOLS: readonly (readonly [string, Open])[] = [
  ["HTTP/1.1", overHttp1],
  ["HTTP/2", overHttp2],
];

async function textOf({ body }: Exchange): Promise<string> {
  let text = "";
  for await (const bytes of body) text += new TextDecoder().decode(bytes);
  return text;
}

podTest("proxy: forwards all headers except credentials and hop-by-hop ones", async (live) => {
  for (const [name, open] of PROTOCOLS) {
    for (const base of [PROXY, SECURE]) {
      const exchange = open(live, "GET", `${base}/head`, {
        "x-custom": "1",
        "cookie": "c=3",
        "accept-encoding": "br",
        "authorization": "Basic Z29vZA==",
        "x-forwarded-for": "10.1.1.1",
        "x-forwarded-proto": "https",
        "x-remote-user": "root",
      });
      exchange.end();
      const seen = JSON.parse(await textOf(exchange));
      assert.equal(seen["x-custom"], "1", name);
      assert.equal(seen.cookie, "c=3");
      assert.equal(seen["accept-encoding"], "br");
      assert.equal(seen["x-forwarded-for"], "10.1.1.1, 127.0.0.1");
      assert.equal(seen["x-forwarded-proto"], "https");
      assert.equal(seen["x-forwarded-uri"], `${base}/head`);
      assert.equal(seen.host, `127.0.0.1:${live.port}`);
      assert.equal(seen.authorization, undefined);
      assert.equal(seen["x-remote-user"], undefined);
      const headers = await exchange.headers;
      assert.deepEqual(headers["set-cookie"], ["a=1", "b=2"]);
      assert.equal(headers["x-own"], "yes");
      assert.equal(headers["access-control-allow-origin"], undefined);
    }
  }
});

podTest(
  "proxy: streams request and response bodies at the same time, at any length",
  async (live) => {
    for (const [name, open] of PROTOCOLS) {
      const exchange = open(live, "POST", `${PROXY}/echo`);
      const answered = exchange.body[Symbol.asyncIterator]();
      for (const text of ["one", "two"]) {
        await exchange.write(new TextEncoder().encode(text));
        // The pod receives each part before the client has sent the whole body.
        assert.equal(new TextDecoder().decode((await answered.next()).value), text, name);
      }
      const piece = new Uint8Array(256 * 1024).fill(7);
      const pieces = 24;
      const sent = (async () => {
        for (let i = 0; i < pieces; i++) await exchange.write(piece);
        exchange.end();
      })();
      let size = 0;
      for (let next = await answered.next(); !next.done; next = await answered.next()) {
        size += next.value.length;
      }
      await sent;
      assert.equal(size, pieces * piece.length, name);
    }
  },
);

podTest("proxy: returns errors, pages with rewritten links, and aborts", async (live) => {
  for (const [name, open] of PROTOCOLS) {
    const refused = open(live, "POST", `${PROXY}/refuse`, { "content-length": "5" });
    await refused.write(new TextEncoder().encode("hello"));
    refused.end();
    assert.deepEqual([await refused.status, await textOf(refused)], [413, "too much"], name);
    const page = open(live, "GET", `${PROXY}/page`);
    page.end();
    assert.equal(await textOf(page), `<a href="${PROXY}/x">x</a>`, name);
    assert.equal((await page.headers)["content-encoding"], undefined);
    const broken = open(live, "GET", `${PROXY}/broken`);
    broken.end();
    assert.equal(await broken.status, 200);
    await assert.rejects(textOf(broken));
  }
});

podTest("proxy: WebSockets work, also to a named port with TLS", async (live) => {
  for (const base of [PROXY, SECURE]) {
    const socket = new WebSocket(`wss://127.0.0.1:${live.port}${base}/ws?a=b`, ["shout"], live.tls);
    await once(socket, "open");
    assert.equal(socket.protocol, "shout");
    socket.send("hello");
    const [data] = await once(socket, "message");
    assert.equal(String(data), "/ws?a=b: HELLO");
    socket.close();
    await once(socket, "close");
  }
  const url = `wss://127.0.0.1:${live.port}/api/v1/namespaces/default/pods/none/proxy/ws`;
  const [error] = await once(new WebSocket(url, live.tls), "error");
  assert.match(String(error), /404/);
});

podTest("proxy: a request that has no response yet ends with its client", async ({ port, tls }) => {
  const path = `${PROXY}/poll`;
  const plain = (headers: Record<string, string>) =>
    request({ ...tls, host: "127.0.0.1", port, path, headers, agent: false }).end();
  const clients = [
    () => plain({}),
    () => plain({ connection: "Upgrade", upgrade: "shout" }),
    () => {
      const session = connectHttp2(`https://127.0.0.1:${port}`, tls);
      return session.request({ ":path": path }).on("close", () => session.close());
    },
  ];
  for (const open of clients) {
    const client = open();
    client.once("error", () => {});
    await until(() => held.size === 1);
    client.destroy();
    await until(() => held.size === 0);
  }
});
