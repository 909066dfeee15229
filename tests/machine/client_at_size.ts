/** A program that uses the client library at the sizes of a real cluster, in Node and in Deno. */

/** Its relay lets it cut the informer's connection, as a restart of a load balancer does. */
export const CLIENT_AT_SIZE = `
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import * as balsa from "@balsa/balsa/client";

const OBJECTS = 200;
const ROUNDS = 10;
const { options } = await balsa.loadKubeconfig();
const client = balsa.createHttpsClient(options);
const resourceOf = (plural) => balsa.resources.find((it) => it.plural === plural);
const maps = resourceOf("configmaps");
const namespace = "size-" + Date.now();
const selection = { namespace, labelSelector: "app=size" };
const names = Array.from({ length: OBJECTS }, (_, at) => "m" + String(at).padStart(3, "0"));
// One object is almost as large as the API allows, and characters of two bytes cross the frames.
const textOf = (name, round) => (name + " ü " + round).repeat(name === "m000" ? 80000 : 500);
const objectOf = (name, round) => ({
  metadata: { namespace, name, labels: { app: "size" } },
  data: { text: textOf(name, round) },
});
const isOfRound = (round) => (it) => it.data.text === textOf(it.metadata.name, round);
const writeRound = (round) => Promise.all(names.map((it) => client.update(maps, objectOf(it, round))));

await client.create(resourceOf("namespaces"), { metadata: { name: namespace } });
await Promise.all(names.map((name) => client.create(maps, objectOf(name, 0))));
let list;
for (let i = 0; i < 3; i++) {
  assert((await client.list(resourceOf("clusterroles"))).items.length > 50);
  list = await client.list(maps, selection);
  assert(list.items.every(isOfRound(0)));
}
console.log("listed", list.items.length);

// The reader begins late, so the watch has to pause and resume.
const { resourceVersion } = list.metadata;
const watch = await client.watch(maps, { ...selection, resourceVersion });
await writeRound(1);
await writeRound(2);
const written = (async () => {
  for (let round = 3; round <= ROUNDS; round++) await writeRound(round);
})();
let count = 0;
for await (const events of watch) {
  for (const { type, object } of events) {
    assert.equal(type, "MODIFIED");
    assert(isOfRound(1 + Math.floor(count / OBJECTS))(object));
    count++;
  }
  if (count === OBJECTS * ROUNDS) break;
}
watch.close();
await written;
console.log("watched", count);

const target = new URL(options.server);
const sockets = new Set();
let connections = 0;
const relay = createServer((near) => {
  connections++;
  const far = connect(Number(target.port), target.hostname);
  for (const socket of [near, far]) sockets.add(socket.on("error", () => {}));
  near.pipe(far).pipe(near);
});
await once(relay.listen(0, "127.0.0.1"), "listening");
const cut = () => sockets.forEach((socket) => socket.destroy());
const server = "https://127.0.0.1:" + relay.address().port;
const relayed = balsa.createHttpsClient({ ...options, server });
const clock = balsa.systemClock;
const informer = new balsa.Informer({ client: relayed, resource: maps, clock, ...selection });
informer.start();
await informer.whenSynced();
for (let round = ROUNDS + 1; round <= ROUNDS + 3; round++) {
  cut();
  await writeRound(round);
  while (!informer.lister.list().every(isOfRound(round))) await sleep(20);
}
assert(connections > 3);
console.log("informed of", informer.lister.list().length);

informer.stop();
relayed.close();
client.close();
cut();
relay.close();`;

/** The output of `CLIENT_AT_SIZE`. */
export const CLIENT_AT_SIZE_OUTPUT = "listed 200\nwatched 2000\ninformed of 200";
