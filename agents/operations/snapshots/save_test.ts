/** Tests of saves that fail, with a real store in the data directory. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { denoDeps, openServedStore } from "../../../store/mod.ts";
import { until } from "../../../tests/until.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { storeSocket } from "../../up/datastore/store_socket.ts";
import type { SnapshotPlace } from "./contract.ts";
import { saveSnapshot } from "./save.ts";

Deno.test({
  name: "a failed save names the directory or the store as its cause, and leaves no file",
  sanitizeOps: false,
  sanitizeResources: false,
}, async () => {
  const dataDir = await Deno.makeTempDir();
  const { store } = await openServedStore(
    { dataDirectory: join(dataDir, "store") },
    [`unix://${storeSocket(dataDir)}`],
    { ...denoDeps(), log: () => {} },
  );
  const save = (name: string): Promise<string> => {
    const place = { draftDirectory: join(dataDir, name) } as SnapshotPlace;
    return saveSnapshot({ dataDir, place, label: "test", passphrase: "secret" }).then(
      () => assert.fail("the save succeeded"),
      (error) => error instanceof StartupError ? `${error.message}; ${error.advice}` : error.stack,
    );
  };
  let closed: Promise<void> | undefined;
  try {
    for (let i = 0; i < 24; i++) {
      await store.put({ kind: "put", key: Uint8Array.of(i), value: randomBytes(1e6) });
    }
    await Deno.writeTextFile(join(dataDir, "file"), "");
    assert.match(await save("file"), /file: it is not a directory; choose another directory/);
    const interrupted = save("saved");
    await until(() => [...Deno.readDirSync(dataDir)].some(({ name }) => name === "saved"), 1);
    await (closed = store.close());
    assert.match(await interrupted, /^the store sent no snapshot.*check that the datastore runs$/);
    assert.deepEqual([...Deno.readDirSync(join(dataDir, "saved"))], []);
  } finally {
    await (closed ?? store.close());
    await Deno.remove(dataDir, { recursive: true });
  }
});
