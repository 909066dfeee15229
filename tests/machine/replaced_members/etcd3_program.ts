/** A program that uses npm's etcd3 with its defaults. It prints one line for each thing it sees. */

/** Its arguments are the endpoints. A line on its input makes it release its lock and resign. */
export const ETCD3_PROGRAM = `
import { once } from "node:events";
import { Etcd3 } from "etcd3";

const client = new Etcd3({ hosts: process.argv.slice(2) });
const watcher = await client.watch().prefix("load/").withPreviousKV().create();
watcher.on("put", ({ key }) => console.log("put " + key));
watcher.on("delete", (_, { value }) => console.log("deleted " + value.length));

const lock = await client.lock("node-lock").acquire();
const election = client.election("node-election");
const first = await election.campaign("first").wait();
const observer = await election.observe();
observer.on("change", (leader) => console.log("observed " + leader));
const second = election.campaign("second");
second.on("elected", () => console.log("elected second"));
await once(second, "_isWaiting");
console.log("ready");

await once(process.stdin, "data");
const tryLock = () => client.lock("node-lock").acquire().then(() => "free", (error) => error.message);
console.log("lock " + await tryLock());
await lock.release();
console.log("lock " + await tryLock());
console.log("leader " + await election.leader());
await first.resign();`;
