/** Tests of compressed watches. */
import assert from "node:assert/strict";
import { gunzipSync } from "node:zlib";
import { apiTest, type FakeApi } from "../../../../tests/fakes/api_server.ts";

const MAPS = "/api/v1/namespaces/default/configmaps";
const WATCH_LIST = "&sendInitialEvents=true&resourceVersionMatch=NotOlderThan";

async function watch(api: FakeApi, query: string, encoding: string) {
  const headers = { "accept-encoding": encoding };
  const { response } = await api.ask("GET", `${MAPS}?watch=true${query}`, undefined, { headers });
  assert.ok(response.body.kind === "stream");
  return { stream: response.body.stream, isGzip: response.headers.includes("content-encoding") };
}

apiTest("watch list: each piece is a complete gzip member", async (api) => {
  await api.ask("POST", MAPS, { metadata: { name: "large" }, data: { a: "x".repeat(100_000) } });
  const { stream, isGzip } = await watch(api, WATCH_LIST, "br, gzip");
  assert.ok(isGzip);
  const pieces = stream[Symbol.asyncIterator]();
  const nextName = async () => {
    const { value } = await pieces.next();
    assert.ok(value.length < 5_000);
    return JSON.parse(gunzipSync(value).toString()).object.metadata.name;
  };
  assert.equal(await nextName(), "large");
  await api.ask("POST", MAPS, { metadata: { name: "later" } });
  assert.equal(await nextName(), "later");
  stream.close();
  assert.equal((await pieces.next()).done, true);
});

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
