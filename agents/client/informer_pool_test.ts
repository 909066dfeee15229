/** Tests of components that share informers, and stop and start singly. */
import assert from "node:assert/strict";
import { ADMIN, apiTest, type RealApi } from "../../tests/fakes/api_server.ts";
import { configMaps } from "../api/resources.ts";
import { serviceUnavailable } from "../api/status.ts";
import { ManualClock } from "../machine/manual_clock.ts";
import type { Client } from "./client.ts";
import { createInProcessClient } from "./in_process.ts";
import { InformerPool } from "./informer_pool.ts";
import { InformerSet } from "./informer_set.ts";

function open(api: RealApi) {
  const clock = new ManualClock();
  const pool = new InformerPool();
  const direct = createInProcessClient({ port: api.server.port, user: ADMIN });
  const link = { isDown: false, failures: [] as string[] };
  const client: Client = {
    ...direct,
    list: (resource, options) => direct.list(resource, options),
    watch: (resource, options) =>
      link.isDown ? Promise.reject(serviceUnavailable("down")) : direct.watch(resource, options),
  };
  const start = (name: string) => {
    const onFailure = () => void link.failures.push(name);
    const set = new InformerSet({ client, clock, pool, onFailure });
    const informer = set.of(configMaps);
    set.start();
    return { set, informer };
  };
  const create = async (name: string) => {
    await direct.create(configMaps, { metadata: { name, namespace: "default" } });
    await clock.advance(0);
  };
  return { clock, create, link, start };
}

const named = (name: string) => ({ namespace: "default", name });

apiTest("informer pool: an informer runs until its last component has stopped", async (api) => {
  const { create, start } = open(api);
  const first = start("first");
  const second = start("second");
  assert(first.informer === second.informer);
  await second.set.whenSynced();
  first.set.stop();
  await create("a");
  assert(second.informer.lister.get(named("a")));
  const restarted = start("first");
  assert(restarted.informer === second.informer);
  restarted.set.stop();
  second.set.stop();
  await create("b");
  assert.equal(second.informer.lister.get(named("b")), undefined);
  const later = start("later");
  await later.set.whenSynced();
  assert(later.informer.lister.get(named("b")));
  later.set.stop();
});

apiTest(
  "informer pool: a component does not start on the state of a failing informer",
  async (api) => {
    const { clock, create, link, start } = open(api);
    link.isDown = true;
    const first = start("first");
    await first.set.whenSynced();
    await create("missed");
    const second = start("second");
    const seen = second.set.whenSynced().then(() => second.informer.lister.get(named("missed")));
    await clock.advance(5_000);
    assert.deepEqual(new Set(link.failures), new Set(["first"]));
    link.isDown = false;
    await clock.advance(60_000);
    assert(await seen);
    first.set.stop();
    second.set.stop();
  },
);
