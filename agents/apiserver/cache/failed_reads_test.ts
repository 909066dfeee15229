/** Tests of the health of a server whose store has a leader, but whose reads fail. */
import assert from "node:assert/strict";
import { apiTest } from "../../../tests/fakes/api_server.ts";
import { settle } from "../../machine/manual_clock.ts";

apiTest("/livez and /readyz fail while reads do, and recover without a request", async (api) => {
  const health = async () => [
    (await api.ask("GET", "/livez")).status,
    (await api.ask("GET", "/readyz")).status,
  ];
  await api.ask("GET", "/api/v1/namespaces");
  api.clock.advance(1_000);
  await settle();
  const idle = api.clock.pending;
  api.store.failWith = { kind: "timeout" };
  for (let read = 0; read < 3; read++) {
    assert.equal((await api.ask("GET", "/api/v1/namespaces")).status, 504);
  }
  api.clock.advance(1_000);
  await settle();
  assert.deepEqual(await health(), [500, 500]);
  assert.match((await api.ask("GET", "/readyz/etcd")).text, /^reads fail/);
  api.store.failWith = null;
  api.clock.advance(1_000);
  await settle();
  assert.deepEqual(await health(), [200, 200]);
  assert.equal(api.clock.pending, idle);
}, { consistentReads: "quorum" });
