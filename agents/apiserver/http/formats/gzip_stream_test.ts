/** Tests of compressed watches. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { constants, gunzipSync } from "node:zlib";
import { apiTest, type RealApi } from "../../../../tests/fakes/api_server.ts";

const MAPS = "/api/v1/namespaces/default/configmaps";
const WATCH_LIST = "&sendInitialEvents=true&resourceVersionMatch=NotOlderThan";

async function watch(api: RealApi, query: string, encoding: string) {
  const headers = { "accept-encoding": encoding };
  const { response } = await api.ask("GET", `${MAPS}?watch=true${query}`, undefined, { headers });
  assert.ok(response.body.kind === "stream");
  return { stream: response.body.stream, isGzip: response.headers.includes("content-encoding") };
}

apiTest(
  "watch list: is one gzip member, of which each piece can be read immediately",
  async (api) => {
    await api.ask("POST", MAPS, { metadata: { name: "large" }, data: { a: "x".repeat(100_000) } });
    const { stream, isGzip } = await watch(api, WATCH_LIST, "br, gzip");
    assert.ok(isGzip);
    const pieces = stream[Symbol.asyncIterator]();
    const received: Uint8Array[] = [(await pieces.next()).value];
    const readNames = async (finishFlush: number) => {
      received.push((await pieces.next()).value);
      const lines = gunzipSync(Buffer.concat(received), { finishFlush }).toString().trim();
      return lines.split("\n").map((line) => JSON.parse(line).object.metadata.name);
    };
    assert.deepEqual(await readNames(constants.Z_SYNC_FLUSH), ["large"]);
    await api.ask("POST", MAPS, { metadata: { name: "later" } });
    assert.deepEqual(await readNames(constants.Z_SYNC_FLUSH), ["large", "later"]);
    stream.close();
    assert.deepEqual(await readNames(constants.Z_FINISH), ["large", "later"]);
    assert.equal((await pieces.next()).done, true);
    const whole = new Blob([Buffer.concat(received)]);
    assert.ok(whole.size < 5_000);
    // This decoder rejects a second member.
    const text = new Response(whole.stream().pipeThrough(new DecompressionStream("gzip"))).text();
    assert.match(await text, /"later"/);
  },
);

apiTest(
  "watches: not compressed without initial events, or if the client declines",
  async (api) => {
    for (const [query, encoding] of [["", "gzip"], [WATCH_LIST, "br"], [WATCH_LIST, "gzip;q=0"]]) {
      const { stream, isGzip } = await watch(api, query, encoding);
      stream.close();
      assert.equal(isGzip, false, `${query} ${encoding}`);
    }
  },
);
