/** The server on real sockets: plain, unix, HTTP/1.1 beside HTTP/2. */
import assert from "node:assert/strict";
import { freePort } from "../../tests/free_port.ts";
import type { Timer } from "../interfaces.ts";
import { openRemoteStore } from "../client.ts";
import type { WatchNotice } from "../mod.ts";
import type { Store } from "../mod.ts";
import { FakeMember } from "../../tests/fakes/etcd_member.ts";
import { parseListenUrl } from "./listen_url.ts";
import { serveEtcd, type Serving } from "./serve.ts";
import { until } from "../../tests/until.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

function realTimer(): Timer {
  return {
    now: () => performance.now(),
    wallNow: () => Date.now(),
    every: (millis, callback) => {
      const timer = setInterval(callback, millis);
      return () => clearInterval(timer);
    },
    after: (millis, callback) => {
      const timer = setTimeout(callback, millis);
      return () => clearTimeout(timer);
    },
    soon: (callback) => queueMicrotask(callback),
  };
}

const ports = { timer: realTimer(), log: () => {} };

function serve(member: FakeMember, url = "http://127.0.0.1:0"): Promise<Serving> {
  return serveEtcd({ listenClientUrls: [url] }, member, ports);
}

async function open(...endpoints: string[]): Promise<Store> {
  const store = await openRemoteStore({ endpoints }, ports);
  assert.ok(!("kind" in store));
  return store;
}

Deno.test("serves health, readiness, version and metrics on the API port", async () => {
  const member = new FakeMember();
  const serving = await serve(member);
  const get = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${serving.ports[0]}${path}`);
    return [response.status, await response.text()] as const;
  };
  try {
    assert.deepEqual(await get("/health"), [200, '{"health":"true","reason":""}']);
    assert.deepEqual(await get("/readyz"), [200, "ok\n"]);
    assert.deepEqual(await get("/livez"), [200, "ok\n"]);
    assert.equal((await get("/version"))[0], 200);
    assert.match((await get("/metrics"))[1], /^etcd_server_has_leader 1$/m);
    assert.deepEqual(await get("/nothing"), [404, "404 page not found\n"]);
    member.leaderId = 0n;
    assert.deepEqual(await get("/health"), [503, '{"health":"false","reason":"RAFT NO LEADER"}']);
    assert.equal((await get("/health?serializable=true"))[0], 200);
    member.failure = { kind: "noLeader" };
    assert.equal((await get("/readyz"))[0], 503);
    assert.equal((await get("/readyz?exclude=linearizable_read"))[0], 200);
    assert.equal((await get("/readyz/linearizable_read"))[0], 503);
    assert.deepEqual(await get("/readyz/non_learner?verbose"), [200, "[+]non_learner ok\nok\n"]);
    assert.deepEqual(await get("/readyz/data_corruption"), [200, "ok\n"]);
    assert.deepEqual(await get("/livez/serializable_read"), [200, "ok\n"]);
    assert.equal((await get("/livez/non_learner"))[0], 404);
  } finally {
    await serving.close(0);
  }
});

Deno.test("a port for metrics serves metrics and health, and neither keys nor gRPC", async () => {
  const url = `http://127.0.0.1:${freePort()}`;
  const config = { listenClientUrls: ["http://127.0.0.1:0"], listenMetricsUrls: [url] };
  const serving = await serveEtcd(config, new FakeMember(), ports);
  const status = async (path: string, init?: RequestInit) => {
    const response = await fetch(`${url}${path}`, init);
    await response.text();
    return response.status;
  };
  assert.deepEqual([await status("/metrics"), await status("/health")], [200, 200]);
  assert.equal(await status("/readyz/serializable_read"), 200);
  assert.equal(await status("/v3/kv/range", { method: "POST", body: '{"key":"AA=="}' }), 404);
  const store = await openRemoteStore({ endpoints: [url], requestTimeoutMillis: 200 }, ports);
  assert.equal("put" in store, false, "the metrics port answered gRPC");
  await serving.close(0);
});

Deno.test("the gateway rejects invalid requests, also for streaming methods", async () => {
  const serving = await serve(new FakeMember());
  const ask = async (path: string, body: string) => {
    const url = `http://127.0.0.1:${serving.ports[0]}/v3/${path}`;
    const response = await fetch(url, { method: "POST", body });
    return [response.status, (await response.text()).trim()];
  };
  const words = '{"error":"WatchCreateRequest must be a JSON object","code":3,' +
    '"message":"WatchCreateRequest must be a JSON object"}';
  assert.deepEqual(await ask("watch", '{"create_request":7}'), [400, `{"error":${words}}`]);
  assert.equal((await ask("kv/put", "x".repeat(4_000_000)))[0], 400);
  await serving.close(0);
});

Deno.test("checks the origin of browser requests, and serves no data to unknown host names", async () => {
  const config = {
    listenClientUrls: ["http://127.0.0.1:0"],
    cors: ["http://good.example"],
    hostWhitelist: ["127.0.0.1"],
  };
  const serving = await serveEtcd(config, new FakeMember(), ports);
  const { hostname, port } = { hostname: "127.0.0.1", port: serving.ports[0] };
  const ask = async (host: string, origin: string) => {
    const conn = await Deno.connect({ hostname, port });
    const head = `GET /version HTTP/1.1\r\nHost: ${host}\r\nOrigin: ${origin}\r\n`;
    await conn.write(bytes(`${head}Connection: close\r\n\r\n`));
    const response = await new Response(conn.readable).text();
    return [response.split(" ")[1], /allow-origin: (.*)\r/.exec(response)?.[1]];
  };
  assert.deepEqual(await ask(`127.0.0.1:${port}`, "http://good.example"), [
    "200",
    "http://good.example",
  ]);
  assert.deepEqual(await ask("127.0.0.1", "http://bad.example"), ["200", undefined]);
  assert.deepEqual(await ask("rebound.example", "http://good.example"), ["421", undefined]);
  await serving.close(0);
});

Deno.test("a malformed HTTP/1.1 request gets a 400 and its connection is closed", async () => {
  const serving = await serve(new FakeMember());
  const conn = await Deno.connect({ hostname: "127.0.0.1", port: serving.ports[0] });
  await conn.write(bytes("NONSENSE\r\n\r\n"));
  const buffer = new Uint8Array(1000);
  const count = await conn.read(buffer) ?? 0;
  assert.match(new TextDecoder().decode(buffer.subarray(0, count)), /^HTTP\/1\.1 400 /);
  assert.equal(await conn.read(buffer), null);
  conn.close();
  await serving.close(0);
});

Deno.test("a remote store over a unix socket implements the interface", async () => {
  const directory = await Deno.makeTempDir();
  const url = `unix://${directory}/etcd.sock`;
  const serving = await serve(new FakeMember(), url);
  const store = await open(url);
  try {
    const put = await store.put({ kind: "put", key: bytes("a"), value: bytes("1") });
    assert.deepEqual(put, { kind: "put", revision: 2 });
    const found = await store.range({ kind: "range", key: bytes("a") });
    assert.equal(found.kind === "range" && found.count, 1);
    assert.deepEqual(await store.range({ kind: "range", key: bytes("") }), { kind: "emptyKey" });
    assert.deepEqual(await store.leaseKeepAlive(5n), { kind: "leaseNotFound" });
    const lease = await store.leaseGrant({ id: 5n, ttlSeconds: 30 });
    assert.deepEqual(lease, { kind: "lease", id: 5n, ttlSeconds: 30 });
    assert.deepEqual(await store.leaseKeepAlive(5n), lease);
    assert.equal((await store.leaseRevoke(5n)).kind, "revoked");
    assert.deepEqual(await store.compact(2), { kind: "compactedTo", revision: 2 });
    assert.equal(store.revision, 2);
    assert.equal(store.status().leaderId, new FakeMember().memberId);
  } finally {
    await store.close();
    await serving.close(0);
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("calls and watches move to another endpoint, and no event is missed", async () => {
  const member = new FakeMember();
  const first = await serve(member);
  const second = await serve(member);
  const store = await open(...[first, second].map(({ ports: [p] }) => `http://127.0.0.1:${p}`));
  const heard: number[] = [];
  const notices: WatchNotice[] = [];
  store.watch({ key: bytes("a") }, (notice) => {
    notices.push(notice);
    if (notice.kind === "events") heard.push(...notice.events.map(({ kv }) => kv.modRevision));
  });
  try {
    await store.put({ kind: "put", key: bytes("a"), value: bytes("0") });
    await until(() => heard.length === 1 || notices.length > 0);
    await first.close(0);
    let revision = 2;
    for (let i = 0; i < 20; i++) {
      const result = await store.put({ kind: "put", key: bytes("a"), value: bytes(`${i}`) });
      if (result.kind === "put") revision = result.revision;
    }
    assert.ok(revision > 20);
    await until(() => heard.at(-1) === member.revision);
    assert.deepEqual(heard, Array.from({ length: heard.length }, (_, i) => i + heard[0]));
  } finally {
    await store.close();
    await second.close(0);
  }
});

/** A store with some revisions, and another one in its place. */
async function replaceStore(next: FakeMember, revisions: { before: number; after: number }) {
  const fill = async (member: FakeMember, count: number) => {
    const serving = await serve(member);
    const writer = await open(`http://127.0.0.1:${serving.ports[0]}`);
    for (let i = 0; i < count; i++) {
      await writer.put({ kind: "put", key: bytes("a"), value: bytes(`${i}`) });
    }
    await writer.close();
    return serving;
  };
  const serving = await fill(new FakeMember(), revisions.before);
  const url = `http://127.0.0.1:${serving.ports[0]}`;
  const store = await open(url);
  const notices: WatchNotice[] = [];
  store.watch({ key: bytes("a"), startRevision: 2 }, (notice) => void notices.push(notice));
  await until(() => notices.length > 0);
  await serving.close(0);
  await (await fill(next, revisions.after)).close(0);
  const second = await serve(next, url);
  await until(() => notices.at(-1)!.kind !== "events");
  assert.deepEqual(notices.at(-1), {
    kind: "compacted",
    compactRevision: next.revision,
    revision: next.revision,
  });
  assert.equal(store.revision, next.revision);
  await store.close();
  await second.close(0);
}

Deno.test("a store that was restored to an earlier revision ends watches as compacted", async () => {
  await replaceStore(new FakeMember(), { before: 9, after: 3 });
});

Deno.test("another cluster behind the same address ends watches as compacted", async () => {
  const other = new class extends FakeMember {
    override readonly clusterId = 0x77n;
  }();
  await replaceStore(other, { before: 3, after: 9 });
});

Deno.test("a watch that is rejected for an old token reopens with a new one", async () => {
  const member = new FakeMember();
  const watch = member.watch;
  let refusals = 0;
  member.watch = (...request) =>
    refusals++ === 0 ? { kind: "auth", reason: "invalidAuthToken" } : watch(...request);
  const serving = await serve(member);
  const endpoints = [`http://127.0.0.1:${serving.ports[0]}`];
  const user = { name: "ann", password: "secret" };
  const store = await openRemoteStore({ endpoints, user }, ports);
  assert.ok(!("kind" in store));
  const notices: WatchNotice[] = [];
  store.watch({ key: bytes("a"), startRevision: 2 }, (notice) => void notices.push(notice));
  try {
    await store.put({ kind: "put", key: bytes("a"), value: bytes("1") });
    await until(() => notices.length > 0);
    assert.deepEqual(notices.map(({ kind }) => kind), ["events"]);
  } finally {
    await store.close();
    await serving.close(0);
  }
});

Deno.test("a write that was lost with its leader fails once another leader is elected", async () => {
  const member = new FakeMember();
  const serving = await serve(member);
  const endpoints = [`http://127.0.0.1:${serving.ports[0]}`];
  const store = await openRemoteStore({ endpoints, requestTimeoutMillis: 60_000 }, ports);
  assert.ok(!("kind" in store));
  const put = { kind: "put", key: bytes("a"), value: bytes("1") } as const;
  try {
    const submit = member.submit;
    const isTaken = Promise.withResolvers<void>();
    member.submit = () => isTaken.resolve();
    const lost = store.put(put);
    await isTaken.promise;
    member.submit = submit;
    member.raftTerm++;
    assert.deepEqual(await lost, { kind: "timeout" });
    assert.equal((await store.put(put)).kind, "put");
  } finally {
    await store.close();
    await serving.close(0);
  }
});

Deno.test("a slow member's response to a write counts after a change of leader", async () => {
  const member = new FakeMember();
  const serving = await serve(member);
  const endpoints = [`http://127.0.0.1:${serving.ports[0]}`];
  const store = await openRemoteStore({ endpoints, requestTimeoutMillis: 60_000 }, ports);
  assert.ok(!("kind" in store));
  try {
    const submit = member.submit.bind(member);
    member.submit = (...command) => void setTimeout(() => submit(...command), 700);
    const written = store.put({ kind: "put", key: bytes("a"), value: bytes("1") });
    member.raftTerm++;
    assert.equal((await written).kind, "put");
  } finally {
    await store.close();
    await serving.close(0);
  }
});

Deno.test("calls beyond the server's stream limit are queued", async () => {
  const serving = await serveEtcd(
    { listenClientUrls: ["http://127.0.0.1:0"], maxConcurrentStreams: 3 },
    new FakeMember(),
    ports,
  );
  const store = await open(`http://127.0.0.1:${serving.ports[0]}`);
  const puts = Array.from(
    { length: 50 },
    (_, i) => store.put({ kind: "put", key: bytes(`${i}`), value: bytes("v") }),
  );
  for (const result of await Promise.all(puts)) assert.equal(result.kind, "put");
  await store.close();
  await serving.close(0);
});

Deno.test("an unreachable endpoint fails within the request timeout", async () => {
  const store = await openRemoteStore(
    { endpoints: ["http://127.0.0.1:1"], requestTimeoutMillis: 200 },
    ports,
  );
  assert.deepEqual(store, { kind: "timeout" });
});

const urls: [string, ReturnType<typeof parseListenUrl> | null][] = [
  ["http://127.0.0.1:2379", { kind: "http", hostname: "127.0.0.1", port: 2379 }],
  ["https://[::1]:2379", { kind: "https", hostname: "::1", port: 2379 }],
  ["http://:2379", { kind: "http", hostname: "0.0.0.0", port: 2379 }],
  ["unix:///run/x.sock", { kind: "unix", path: "/run/x.sock" }],
  ["http://127.0.0.1", null],
  ["ftp://a:1", null],
  ["http://a:99999", null],
];

for (const [url, expected] of urls) {
  Deno.test(`listen URL ${url}`, () => {
    assert.deepEqual(parseListenUrl(url), expected);
  });
}
