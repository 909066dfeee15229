/** Tests of typical kubeconfigs with a server that returns the credentials it received. */
import assert from "node:assert/strict";
import * as http from "node:http";
import * as https from "node:https";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { stringify } from "yaml";
import { makeIdentities } from "../../../tests/fakes/https_api.ts";
import { serveProxy } from "../../../tests/fakes/forward_proxy.ts";
import { Http2Server } from "../../../store/base/http2/server.ts";
import { commonNameOf } from "../../../store/base/http2/socket.ts";
import { pods } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import { createHttpsClient } from "../https.ts";
import { loadKubeconfig } from "./load.ts";

const [first, second] = await Promise.all([makeIdentities(), makeIdentities()]);
const nothing = () => undefined;

interface Seen {
  readonly authorization?: string;
  readonly certificate: string | null;
  /** Headers `impersonate-…`, by the name without that prefix. */
  readonly as: Readonly<Record<string, string>>;
}

interface World {
  readonly directory: string;
  readonly server: string;
  readonly seen: Seen[];
  /** Credentials that get status 401. */
  readonly refused: Set<string>;
}

const BODY = JSON.stringify({ metadata: {}, items: [] });
const REFUSAL = JSON.stringify({ kind: "Status", status: "Failure", code: 401 });

async function withServer(
  protocol: "h2" | "http/1.1",
  test: (world: World) => Promise<void>,
): Promise<void> {
  const directory = await Deno.makeTempDir();
  const seen: Seen[] = [];
  const refused = new Set<string>();
  const look = (headers: Iterable<readonly [string, string]>, certificate: string | null) => {
    const all = new Map(headers);
    const authorization = all.get("authorization");
    const as = [...all].filter(([name]) => name.startsWith("impersonate-"))
      .map(([name, value]) => [name.slice("impersonate-".length), value]);
    seen.push({ authorization, certificate, as: Object.fromEntries(as) });
    return refused.has(authorization ?? "") ? [401, REFUSAL] as const : [200, BODY] as const;
  };
  const ca = first.ca + second.ca;
  const open = protocol === "h2" ? openHttp2 : openHttp1;
  const { port, close } = await open(look, ca);
  try {
    const files = {
      "ca.pem": first.ca,
      "client.pem": first.client.cert,
      "key.pem": first.client.key,
      "current.pem": first.client.key + first.client.cert,
    };
    for (const [name, text] of Object.entries(files)) {
      await Deno.writeTextFile(join(directory, name), text);
    }
    await test({ directory, server: `https://127.0.0.1:${port}`, seen, refused });
  } finally {
    await close();
    await Deno.remove(directory, { recursive: true });
  }
}

type Look = (
  headers: Iterable<readonly [string, string]>,
  certificate: string | null,
) => readonly [code: number, body: string];

async function openHttp2(look: Look, ca: string) {
  const server = new Http2Server({
    now: () => performance.now(),
    onStream: (stream, peer) => {
      const names = ["authorization", ...IMPERSONATION];
      const fields = names.flatMap((name) => {
        const value = stream.headers.get(name);
        return value === undefined ? [] : [[name, value] as const];
      });
      const [code, body] = look(fields, commonNameOf(peer));
      stream.respond(code, ["content-type", "application/json"]);
      stream.end(new TextEncoder().encode(body));
    },
  });
  const pair = { ...first.server, ca, requestCert: true };
  const { port } = await server.listenTls({ hostname: "127.0.0.1", port: 0 }, pair);
  return { port, close: () => server.shutdown(0) };
}

const IMPERSONATION = ["user", "uid", "group", "extra-team%2fname"]
  .map((name) => `impersonate-${name}`);

async function openHttp1(look: Look, ca: string) {
  const options = { ...first.server, ca, requestCert: true, rejectUnauthorized: false };
  const server = https.createServer(options, (request, response) => {
    const socket = request.socket as TLSSocket;
    const subject = socket.authorized ? socket.getPeerCertificate()?.subject?.CN : null;
    const headers = Object.entries(request.headers).map(([name, value]) =>
      [name, String(value)] as const
    );
    const [code, body] = look(headers, subject as string | null);
    response.writeHead(code, { "content-type": "application/json" });
    response.end(body);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    port: (server.address() as { port: number }).port,
    close: () =>
      new Promise<void>((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

function kubeconfigOf(cluster: object, user: object): string {
  return stringify({
    apiVersion: "v1",
    kind: "Config",
    "current-context": "one",
    contexts: [{ name: "one", context: { cluster: "c", user: "u", namespace: "team" } }],
    clusters: [{ name: "c", cluster }],
    users: [{ name: "u", user }],
  });
}

/** Sends one list request with the connection of a kubeconfig. */
async function listWith(path: string, variables: Record<string, string> = {}): Promise<void> {
  const connection = await loadKubeconfig({ path, environment: (name) => variables[name] });
  assert.equal(connection.kind, "ok", JSON.stringify(connection));
  if (connection.kind !== "ok") return;
  assert.equal(connection.namespace, "team");
  const client = createHttpsClient(connection.options);
  try {
    await client.list(pods);
  } finally {
    client.close();
  }
}

const CA = { "certificate-authority": "ca.pem" };
const OTHER_NAME = { "certificate-authority-data": btoa(first.ca), "tls-server-name": "127.0.0.1" };

const cases: readonly (readonly [name: string, cluster: object, user: object, seen: Seen])[] = [
  [
    "certificate files next to the kubeconfig",
    CA,
    { "client-certificate": "client.pem", "client-key": "./key.pem" },
    { authorization: undefined, certificate: "alice", as: {} },
  ],
  [
    "one file with key and certificate, as kubelets have",
    CA,
    { "client-certificate": "current.pem", "client-key": "current.pem" },
    { authorization: undefined, certificate: "alice", as: {} },
  ],
  [
    "certificate data",
    OTHER_NAME,
    {
      "client-certificate-data": btoa(first.client.cert),
      "client-key-data": btoa(first.client.key),
    },
    { authorization: undefined, certificate: "alice", as: {} },
  ],
  [
    "a token file",
    CA,
    { tokenFile: "token" },
    { authorization: "Bearer from-file", certificate: null, as: {} },
  ],
  [
    "a user and password",
    { "insecure-skip-tls-verify": true },
    { username: "jörg", password: "a:b" },
    { authorization: "Basic asO2cmc6YTpi", certificate: null, as: {} },
  ],
  ["impersonation", CA, {
    token: "t",
    as: "jane",
    "as-uid": "7",
    "as-groups": ["devs"],
    "as-user-extra": { "Team/Name": ["blue"] },
  }, {
    authorization: "Bearer t",
    certificate: null,
    as: { user: "jane", uid: "7", group: "devs", "extra-team%2fname": "blue" },
  }],
];

for (const protocol of ["h2", "http/1.1"] as const) {
  Deno.test(`kubeconfig, ${protocol}: credentials of each type are sent to the server`, () =>
    withServer(protocol, async ({ directory, server, seen }) => {
      await Deno.writeTextFile(join(directory, "token"), "from-file\n");
      const path = join(directory, "config");
      for (const [name, cluster, user, expected] of cases) {
        await Deno.writeTextFile(path, kubeconfigOf({ server, ...cluster }, user));
        await listWith(path);
        const { as, ...rest } = seen.pop()!;
        const lower = Object.entries(as).map(([key, value]) => [key.toLowerCase(), value]);
        assert.deepEqual({ ...rest, as: Object.fromEntries(lower) }, expected, name);
      }
    }));

  Deno.test(`kubeconfig, ${protocol}: requests use proxies of each type`, () =>
    withServer(protocol, async ({ directory, server }) => {
      const proxy = await serveProxy();
      try {
        const path = join(directory, "config");
        const target = server.replace("https://", "");
        const user = { token: "t" };
        for (const scheme of ["http", "socks5"]) {
          for (const proof of ["", "me:p%40ss@"]) {
            const url = `${scheme}://${proof}127.0.0.1:${proxy.port}`;
            await Deno.writeTextFile(path, kubeconfigOf({ server, ...CA, "proxy-url": url }, user));
            await listWith(path);
            const shown = proof === "" ? "" : " me:p@ss";
            // If the server speaks only HTTP/1.1, the client connects a second time.
            assert.deepEqual(
              new Set(proxy.asked.splice(0)),
              new Set([`${scheme} ${target}${shown}`]),
            );
          }
        }
        const named = `https://cluster.test:${new URL(server).port}`;
        await Deno.writeTextFile(path, kubeconfigOf({ server: named, ...OTHER_NAME }, user));
        await listWith(path, { HTTPS_PROXY: `socks5h://127.0.0.1:${proxy.port}` });
        assert.deepEqual(new Set(proxy.asked), new Set([named.replace("https://", "socks5 ")]));
        const away = { server: "https://refused:1", "proxy-url": `http://127.0.0.1:${proxy.port}` };
        await Deno.writeTextFile(path, kubeconfigOf(away, user));
        await assert.rejects(listWith(path), /rejects the connection: HTTP\/1.1 403 Forbidden/);
      } finally {
        await proxy.close();
      }
    }));
}

Deno.test("kubeconfig: no request to a server with an untrusted certificate", () =>
  withServer("h2", async ({ directory, server, seen }) => {
    const path = join(directory, "config");
    await Deno.writeTextFile(join(directory, "ca.pem"), second.ca);
    await Deno.writeTextFile(path, kubeconfigOf({ server, ...CA }, { token: "t" }));
    await assert.rejects(
      listWith(path),
      (error) => error instanceof ApiError && error.code === 503,
    );
    assert.deepEqual(seen, []);
  }));

Deno.test("kubeconfig: over plain http no credentials are sent", async () => {
  const directory = await Deno.makeTempDir();
  const path = join(directory, "config");
  const user = { token: "t", "client-certificate": "none.pem", "client-key": "none.pem" };
  await Deno.writeTextFile(path, kubeconfigOf({ server: "http://127.0.0.1:1" }, user));
  const connection = await loadKubeconfig({ path, environment: nothing });
  assert.deepEqual(connection, {
    kind: "ok",
    context: "one",
    options: { server: "http://127.0.0.1:1" },
    namespace: "team",
    setsNamespace: true,
  });
  await Deno.remove(directory, { recursive: true });
});

Deno.test("kubeconfig: plain http works too, directly and through a proxy", async () => {
  const answer = (_: http.IncomingMessage, response: http.ServerResponse) =>
    void response.end(BODY);
  const server = http.createServer(answer);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  const proxy = await serveProxy();
  const directory = await Deno.makeTempDir();
  const path = join(directory, "config");
  try {
    for (const via of [{}, { "proxy-url": `socks5://127.0.0.1:${proxy.port}` }]) {
      await Deno.writeTextFile(
        path,
        kubeconfigOf({ server: `http://127.0.0.1:${port}`, ...via }, {}),
      );
      await listWith(path);
    }
    assert.deepEqual(proxy.asked, [`socks5 127.0.0.1:${port}`]);
  } finally {
    await proxy.close();
    server.closeAllConnections();
    await new Promise<void>((resolve) => void server.close(() => resolve()));
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("kubeconfig: a pod's service account is used if there is no kubeconfig", () =>
  withServer("h2", async ({ directory, server, seen }) => {
    const { hostname, port } = new URL(server);
    await Deno.writeTextFile(join(directory, "token"), "of-the-pod");
    await Deno.rename(join(directory, "ca.pem"), join(directory, "ca.crt"));
    await Deno.writeTextFile(join(directory, "namespace"), "apps\n");
    const variables: Record<string, string> = {
      KUBERNETES_SERVICE_HOST: hostname,
      KUBERNETES_SERVICE_PORT: port,
    };
    const choice = {
      environment: (name: string) => variables[name],
      serviceAccountDirectory: directory,
    };
    const connection = await loadKubeconfig(choice);
    assert.ok(connection.kind === "ok", JSON.stringify(connection));
    assert.equal(connection.namespace, "apps");
    const client = createHttpsClient(connection.options);
    await client.list(pods);
    client.close();
    assert.equal(seen[0].authorization, "Bearer of-the-pod");
    const outside = await loadKubeconfig({ ...choice, environment: nothing });
    assert.match(
      outside.kind === "problem" ? outside.message : "",
      /no kubeconfig names a cluster/,
    );
  }));

Deno.test("kubeconfig: KUBECONFIG names several files; the first one that sets a value has priority", async () => {
  const directory = await Deno.makeTempDir();
  const write = (name: string, text: string) => Deno.writeTextFile(join(directory, name), text);
  const a = kubeconfigOf({ server: "https://a:1" }, { token: "of-a" });
  await write("a", a.replace("current-context: one\n", ""));
  await write("b", kubeconfigOf({ server: "https://b:1" }, { token: "of-b" }));
  const of = async (names: readonly string[], context?: string) => {
    const list = names.map((name) => name === "" ? "" : join(directory, name)).join(":");
    const environment = (name: string) => name === "KUBECONFIG" ? list : undefined;
    const connection = await loadKubeconfig({ environment, context });
    return connection.kind === "ok"
      ? [connection.options.server, connection.options.token]
      : connection.message;
  };
  // Only file b sets the current context; the context itself is that of file a.
  assert.deepEqual(await of(["a", "missing", "", "b"]), ["https://a:1", "of-a"]);
  assert.deepEqual(await of(["b", "a", "b"]), ["https://b:1", "of-b"]);
  assert.match(String(await of(["a", "b"], "three")), /no context "three"; it has "one"/);
  await write("b", "{");
  assert.match(String(await of(["a", "b"])), /\/b: the kubeconfig is not YAML/);
  await Deno.remove(directory, { recursive: true });
});
