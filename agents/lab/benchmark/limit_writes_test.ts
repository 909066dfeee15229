/** Tests of the limit of writes in flight. */
import assert from "node:assert/strict";
import { pods } from "../../api/resources.ts";
import type { Client } from "../../client/client.ts";
import { limitWrites } from "./limit_writes.ts";

Deno.test("writes beyond the limit wait in order, also for a failed one, and reads don't", async () => {
  const sent: PromiseWithResolvers<unknown>[] = [];
  const send = () => sent[sent.push(Promise.withResolvers()) - 1].promise;
  const direct = { delete: send, get: () => Promise.resolve("read") };
  const client = limitWrites(direct as unknown as Client, 2);
  const writes = [..."abcd"].map((name) => client.delete(pods, { name }));
  assert.equal(await client.get(pods, { name: "a" }), "read");
  assert.equal(sent.length, 2);
  sent[0].reject(new Error("failed"));
  await assert.rejects(writes[0], /failed/);
  assert.equal(sent.length, 3);
  sent[2].resolve("third");
  assert.equal(await writes[2], "third");
  assert.equal(sent.length, 4);
});
