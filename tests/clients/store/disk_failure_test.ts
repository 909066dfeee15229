/**
 * Tests of processes whose disk returns an error: they exit, report the file, and lose no
 * acknowledged write.
 */
import assert from "node:assert/strict";
import { configMaps } from "../../../agents/api/resources.ts";
import { freePort } from "../../free_port.ts";
import { clientOf, HOLLOW, makeDataDir, startCluster } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";
import {
  connect,
  MemberProcess,
  startAlone,
  withDirectory,
} from "../../system/store/member_process.ts";

/** No file can exceed 4 MiB: the kernel rejects such writes with EFBIG. */
const SMALL_FILES = ["sh", "-c", `trap "" XFSZ; ulimit -f 8192; exec "$@"`, "sh"] as const;
const VALUE_BYTES = 200_000;
const WRITES = 40;

const bytes = (text: string) => new TextEncoder().encode(text);

systemTest(
  "a store whose disk fails exits with the file and advice",
  [],
  () =>
    withDirectory(async (directory) => {
      const dataDir = `${directory}/data`;
      const flags = ["--snapshot-count", "1000000"];
      const options = { clientPort: freePort(), peerPort: freePort(), dataDir, flags } as const;
      const member = await new MemberProcess({ kind: "balsa", ...options, inside: SMALL_FILES })
        .healthy();
      const store = await connect(member.url);
      const value = new Uint8Array(VALUE_BYTES);
      let acknowledged = 0;
      while (acknowledged < WRITES) {
        const response = await store.put({ kind: "put", key: bytes(`k${acknowledged}`), value });
        if (response.kind !== "put") break;
        acknowledged++;
      }
      assert(acknowledged > 0 && acknowledged < WRITES, `${acknowledged} writes`);
      assert.equal((await member.exited).code, 1);
      assert.match(
        member.log,
        /store: the disk of \S+ failed: writing \S+\.wal failed.*check the disk/,
      );
      await store.close();

      const again = await startAlone("balsa", dataDir, options);
      const reader = await connect(again.url);
      const found = await reader.range({ kind: "range", key: bytes("k"), rangeEnd: bytes("l") });
      assert(found.kind === "range" && found.count >= acknowledged, JSON.stringify(found.kind));
      await reader.close();
      assert.equal(await again.stop(), 0);
    }),
);

systemTest("balsa up exits if the disk of its store fails", [], async () => {
  const dataDir = await makeDataDir();
  const flags = [...HOLLOW, "--hollow-nodes", "0"];
  const cluster = await startCluster({ dataDir, port: freePort(), flags, inside: SMALL_FILES });
  const client = await clientOf(cluster);
  const data = { text: "x".repeat(VALUE_BYTES) };
  try {
    for (let i = 0; i < WRITES; i++) {
      const metadata = { name: `big${i}`, namespace: "default" };
      await client.create(configMaps, { apiVersion: "v1", kind: "ConfigMap", metadata, data });
    }
    assert.fail("the disk took everything");
  } catch (error) {
    assert(!(error instanceof assert.AssertionError), error as Error);
  }
  assert.equal(await cluster.exited, 1, cluster.printed());
  assert.match(cluster.printed(), /the disk of \S+store failed: writing \S+\.wal failed/);
  client.close();
  await Deno.remove(dataDir, { recursive: true });
});
