/** Tests of `readSnapshot` with a real member behind a socket. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { denoDeps, openServedStore } from "../mod.ts";
import { readSnapshot } from "./save_snapshot.ts";

const deps = { ...denoDeps(), log: () => {} };

Deno.test({
  name: "a snapshot arrives only as fast as it is read, and outlasts a member's silence of 20 s",
  sanitizeOps: false,
  sanitizeResources: false,
}, async () => {
  const dataDirectory = await Deno.makeTempDir();
  const { store, ports } = await openServedStore({ dataDirectory }, ["http://127.0.0.1:0"], deps);
  let closed: Promise<void> | undefined;
  try {
    for (let i = 0; i < 24; i++) {
      await store.put({ kind: "put", key: Uint8Array.of(i), value: new Uint8Array(1e6).fill(i) });
    }
    const config = { endpoints: [`127.0.0.1:${ports[0]}`] };
    const unread = await readSnapshot(config, deps);
    let nextSecond = () => {};
    const after = (millis: number, callback: () => void) =>
      millis === 1000 ? (nextSecond = callback, () => {}) : deps.timer.after(millis, callback);
    const { bytes } = await readSnapshot(config, { ...deps, timer: { ...deps.timer, after } });
    for (let second = 0; second < 20; second++) nextSecond();
    const read = await new Response(bytes).bytes();
    const digest = createHash("sha256").update(read.subarray(0, -32)).digest();
    assert.ok(read.length > 24e6 && digest.equals(read.subarray(-32)));
    // The first one had as much time, but most of it is still in the member.
    await (closed = store.close());
    await assert.rejects(new Response(unread.bytes).bytes(), /the store sent no snapshot/);
  } finally {
    await (closed ?? store.close());
    await Deno.remove(dataDirectory, { recursive: true });
  }
});
