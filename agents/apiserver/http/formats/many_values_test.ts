/** Tests that a body with too many values is rejected without being parsed. */
import assert from "node:assert/strict";
import { startRealApi } from "../../../../tests/fakes/api_server.ts";

Deno.test("an apply with too many values is not parsed on the main thread", async () => {
  const api = await startRealApi();
  const keys = Array.from({ length: 51_000 }, (_, at) => `k${at}`);
  const data = Object.fromEntries(keys.map((key) => [key, "v"]));
  const bodies = [JSON.stringify({ data }), `data:\n${keys.map((key) => ` ${key}: v\n`).join("")}`];
  const headers = { "content-type": "application/apply-patch+yaml" };
  const url = "/api/v1/namespaces/default/configmaps/m?fieldManager=test";
  const { parse } = JSON;
  let longest = 0;
  JSON.parse = (text, reviver) => (longest = Math.max(longest, text.length), parse(text, reviver));
  try {
    for (const body of bodies) {
      const { json } = await api.ask("PATCH", url, body, { headers });
      assert.equal(json.code, 413);
      assert.match(json.message, /has 51002 values/);
    }
    assert.ok(longest < 100_000, `${longest} characters were parsed`);
  } finally {
    JSON.parse = parse;
    await api.close();
  }
});
