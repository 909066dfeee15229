/** Tests of the connections that concurrent calls open. */
import assert from "node:assert/strict";
import { connect, createServer, type Socket } from "node:net";
import { FakeMember } from "../../tests/fakes/etcd_member.ts";
import { freePort } from "../../tests/free_port.ts";
import { until } from "../../tests/until.ts";
import { denoDeps } from "../deno_runtime.ts";
import { serveEtcd } from "../wire/serve.ts";
import { Endpoints } from "./endpoints.ts";

const deps = { ...denoDeps(), log: () => {} };
const RANGE_OF_A = Uint8Array.of(10, 1, 97);

/** A proxy that knows its open connections. */
async function openProxy(target: number) {
  const open = new Set<Socket>();
  const server = createServer((near) => {
    const far = connect(target, "127.0.0.1").on("error", () => {});
    open.add(near);
    near.on("error", () => {}).on("close", () => (open.delete(near), far.destroy()));
    near.pipe(far).pipe(near);
  });
  const port = freePort();
  await new Promise<void>((resolve) => server.listen(port, "127.0.0.1", resolve));
  const cut = () => open.forEach((socket) => socket.destroy());
  return { url: `http://127.0.0.1:${port}`, open, cut, close: () => (cut(), server.close()) };
}

for (const deadCount of [0, 1, 2]) {
  Deno.test({
    name: `concurrent calls share one connection, after ${deadCount} unreachable endpoints`,
    sanitizeOps: false,
    sanitizeResources: false,
  }, async () => {
    const config = { listenClientUrls: ["http://127.0.0.1:0"] };
    const serving = await serveEtcd(config, new FakeMember(), deps);
    const proxy = await openProxy(serving.ports[0]);
    const dead = Array.from({ length: deadCount }, () => `http://127.0.0.1:${freePort()}`);
    const endpoints = new Endpoints({ endpoints: [...dead, proxy.url] }, deps);
    const call = () => endpoints.call("/etcdserverpb.KV/Range", RANGE_OF_A, { idempotent: true });
    try {
      for (const moment of ["at the start", "after a lost connection"]) {
        proxy.cut();
        const responses = await Promise.all(Array.from({ length: 12 }, call));
        assert.deepEqual([...new Set(responses.map(({ kind }) => kind))], ["message"], moment);
        assert.equal(proxy.open.size, 1, moment);
      }
      endpoints.close();
      await until(() => proxy.open.size === 0);
    } finally {
      endpoints.close();
      proxy.close();
      await serving.close(0);
    }
  });
}

Deno.test({
  name: "concurrent calls share one login",
  sanitizeOps: false,
  sanitizeResources: false,
}, async () => {
  const member = new FakeMember();
  const readIndex = member.readIndex.bind(member);
  let logins = 0;
  // Of these calls, only a login needs a read index.
  member.readIndex = (done) => {
    logins++;
    readIndex(done);
  };
  const serving = await serveEtcd({ listenClientUrls: ["http://127.0.0.1:0"] }, member, deps);
  const user = { name: "ann", password: "secret" };
  const endpoints = new Endpoints({ endpoints: [`127.0.0.1:${serving.ports[0]}`], user }, deps);
  const call = () => endpoints.call("/etcdserverpb.KV/Range", RANGE_OF_A, { idempotent: true });
  try {
    const responses = await Promise.all(Array.from({ length: 12 }, call));
    assert.ok(responses.every(({ kind }) => kind === "message"));
    assert.equal(logins, 1);
  } finally {
    endpoints.close();
    await serving.close(0);
  }
});
