/** Tests of reads after a request for a resourceVersion that the store does not have. */
import assert from "node:assert/strict";
import { type RealApi, withApi } from "../../../tests/fakes/api_server.ts";
import { settle } from "../../machine/manual_clock.ts";
import { encodeKey } from "../registry.ts";

const PODS = "/api/v1/pods";

/** Reads after a write that the caches' watch does not deliver, without advancing the clock. */
async function assertReadable(api: RealApi): Promise<void> {
  await api.store.put({ kind: "put", key: encodeKey("/other"), value: Uint8Array.of(1) });
  const status = api.ask("GET", PODS).then(({ status }) => status);
  assert.equal(await Promise.race([status, settle().then(() => "waiting")]), 200);
}

for (const consistentReads of ["applied", "quorum"] as const) {
  for (const [verb, query] of [["list", ""], ["watch", "&watch=true"]]) {
    Deno.test(`a ${verb} of a future resourceVersion affects no other read: ${consistentReads}`, () => {
      const messages: string[] = [];
      return withApi(async (api) => {
        const future = api.ask("GET", `${PODS}?resourceVersion=99999999${query}`);
        await settle();
        await assertReadable(api);
        api.clock.advance(3_000);
        // A watch has its error in the stream.
        assert.equal((await future).status, verb === "list" ? 504 : 200);
        await assertReadable(api);
        // The store's watch is healthy, also if nothing changes while the request waits.
        const idle = api.ask("GET", `${PODS}?resourceVersion=99999999${query}`);
        await settle();
        api.clock.advance(3_000);
        await idle;
        assert.deepEqual(messages.filter((message) => message.includes("unresponsive")), []);
      }, { consistentReads, log: (_, message) => void messages.push(message) });
    });
  }
}
