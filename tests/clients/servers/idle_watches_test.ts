/** Tests of 10,000 idle watches: their memory, and their effect on other clients. */
import assert from "node:assert/strict";
import { configMaps, namespaces } from "../../../agents/api/resources.ts";
import type { Client } from "../../../agents/client/client.ts";
import { mainThreadSeconds, residentBytes } from "../../../agents/machine/process_usage.ts";
import { clientOf, HOLLOW, withCluster } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";
import { untilPasses } from "../../until.ts";

const WATCHES = 10_000;
/** Opened at the same time. */
const OPENING = 200;
const MAX_BYTES_A_WATCH = 16 * 1024;
const WRITES = 150;

/** The server's processor time for a write to a namespace without watches, milliseconds. */
async function writeMillis(pid: number, client: Client, prefix: string): Promise<number> {
  const before = mainThreadSeconds(pid);
  for (let i = 0; i < WRITES; i++) {
    await client.create(configMaps, { metadata: { name: `${prefix}-${i}`, namespace: "busy" } });
  }
  return (mainThreadSeconds(pid) - before) * 1000 / WRITES;
}

systemTest(
  "10,000 idle watches use little memory and do not delay writes",
  [],
  () =>
    withCluster([...HOLLOW, "--hollow-nodes", "0"], async (cluster) => {
      const watcher = await clientOf(cluster);
      const writer = await clientOf(cluster);
      try {
        await writer.create(namespaces, { metadata: { name: "busy" } });
        await writeMillis(cluster.pid, writer, "warm");
        const alone = await writeMillis(cluster.pid, writer, "alone");
        const before = residentBytes(cluster.pid);

        const { metadata } = await writer.list(configMaps, { namespace: "default" });
        const options = { namespace: "default", resourceVersion: metadata.resourceVersion };
        let told = 0;
        const follow = async (stream: AsyncIterable<readonly unknown[]>) => {
          for await (const batch of stream) told += batch.length;
        };
        const following: Promise<void>[] = [];
        for (let i = 0; i < WATCHES; i += OPENING) {
          const opened = await Promise.all(
            Array.from({ length: OPENING }, () => watcher.watch(configMaps, options)),
          );
          following.push(...opened.map((stream) => follow(stream).catch(() => {})));
        }
        const held = (residentBytes(cluster.pid) - before) / WATCHES;
        assert(held < MAX_BYTES_A_WATCH, `${Math.round(held)} bytes a watch`);

        const among = await writeMillis(cluster.pid, writer, "among");
        assert.equal(told, 0, "a watch told of another namespace");
        // A change of any object is offered to every watch of its kind, which costs about a
        // millisecond for so many; the rest is a margin for garbage collection.
        assert(among < alone * 3 + 10, `writes take ${among} ms instead of ${alone}`);

        await writer.create(configMaps, { metadata: { name: "wanted", namespace: "default" } });
        await untilPasses(() => assert.equal(told, WATCHES), 20);
        watcher.close();
        await Promise.all(following);
      } finally {
        writer.close();
        watcher.close();
      }
    }),
);
