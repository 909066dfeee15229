/** A connection of the store's client to a real etcd that has nothing to send. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { connect, pause, startAlone, withDirectory } from "../../system/store/member_process.ts";
import { systemTest } from "../../system/tools.ts";
import { until } from "../../until.ts";

/** etcd ended the connection after 9 s when a client pinged it every 2 s. */
const IDLE_MILLIS = 12_000;

systemTest(
  "etcd keeps an idle connection with a watch open",
  ["etcd-3.5"],
  () =>
    withDirectory(async (directory) => {
      const etcd = await startAlone("etcd-3.5", join(directory, "etcd"));
      const relay = Deno.listen({ hostname: "127.0.0.1", port: 0 });
      let connections = 0;
      const relaying = (async () => {
        for await (const near of relay) {
          connections++;
          const far = await Deno.connect({ port: etcd.options.clientPort });
          near.readable.pipeTo(far.writable).catch(() => {});
          far.readable.pipeTo(near.writable).catch(() => {});
        }
      })();
      const store = await connect(`http://127.0.0.1:${relay.addr.port}`);
      try {
        const heard: string[] = [];
        const key = Uint8Array.of(97);
        store.watch({ key }, ({ kind }) => void heard.push(kind));
        await pause(IDLE_MILLIS);
        assert.equal((await store.put({ kind: "put", key, value: key })).kind, "put");
        await until(() => heard.length > 0);
        assert.deepEqual([connections, heard], [1, ["events"]]);
      } finally {
        await store.close();
        relay.close();
        await relaying;
        await etcd.stop();
      }
    }),
);
