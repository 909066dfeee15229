/** Tests of boolean query parameters in the spelling of the Python client, and of their effects. */
import assert from "node:assert/strict";
import { apiTest, podNamed, readEvents } from "../../../tests/fakes/api_server.ts";
import { deleteOptions, watchOptions } from "./query.ts";

const PODS = "/api/v1/namespaces/default/pods";
const parse = (text: string) => new URLSearchParams(text);

apiTest("query: watch=False lists and watch=True watches, also with a name", async (api) => {
  await api.ask("POST", PODS, podNamed("p"));
  const kinds: string[] = [];
  for (const value of ["False", "0", "True", "1", ""]) {
    const response = await api.ask("GET", `${PODS}?watch=${value}`);
    const { body } = response.response;
    if (body.kind === "stream") body.stream.close();
    kinds.push(body.kind === "stream" ? "stream" : response.json.kind);
  }
  assert.deepEqual(kinds, ["PodList", "PodList", "stream", "stream", "stream"]);
});

apiTest("query: force=False does not force", async (api) => {
  await api.ask("POST", PODS, podNamed("p"));
  const patch = (type: string, force: string, value: string) =>
    api.ask(
      "PATCH",
      `${PODS}/p?fieldManager=by-${type}&force=${force}`,
      { apiVersion: "v1", kind: "Pod", metadata: { labels: { a: value } } },
      { headers: { "content-type": `application/${type}` } },
    );
  assert.equal((await patch("merge-patch+json", "False", "b")).status, 200);
  assert.equal((await patch("merge-patch+json", "True", "b")).status, 422);
  assert.equal((await patch("apply-patch+yaml", "False", "c")).status, 409);
  assert.equal((await patch("apply-patch+yaml", "True", "c")).status, 200);
});

apiTest("query: invalid options are rejected", async (api) => {
  const cases = [
    ["timeoutSeconds=x", 400],
    ["sendInitialEvents=true", 422],
    ["watch=1&continue=x", 422],
    ["timeoutSeconds=1", 200],
  ] as const;
  for (const [query, status] of cases) {
    assert.equal((await api.ask("GET", `${PODS}?${query}`)).status, status, query);
  }
});

apiTest("query: a list with resourceVersion=0 is not paginated", async (api) => {
  for (const name of ["a", "b"]) await api.ask("POST", PODS, podNamed(name));
  const count = async (query: string) =>
    (await api.ask("GET", `${PODS}?limit=1${query}`)).json.items.length;
  assert.deepEqual([await count(""), await count("&resourceVersion=0")], [1, 2]);
});

Deno.test("query: boolean options of deletions and watches", () => {
  const orphans = (text: string) => deleteOptions(parse(text), {}).orphanDependents;
  assert.equal(orphans("orphanDependents=False"), false);
  assert.equal(orphans("orphanDependents=True"), true);
  assert.equal(orphans("a=b"), undefined);
  const { allowWatchBookmarks, sendInitialEvents } = watchOptions(
    parse("allowWatchBookmarks=False&sendInitialEvents=False"),
  );
  assert.deepEqual([allowWatchBookmarks, sendInitialEvents], [false, false]);
});

apiTest("query: JSON is indented if pretty is set or the client is a browser", async (api) => {
  const isPretty = async (query: string, agent: string) => {
    const headers = { "user-agent": agent };
    const { text } = await api.ask("GET", `/api/v1/namespaces/default${query}`, undefined, {
      headers,
    });
    return text.startsWith("{\n  ");
  };
  assert.equal(await isPretty("", "kubectl/v1.36.0"), false);
  assert.equal(await isPretty("?pretty=True", "OpenAPI-Generator/36.0.0/python"), true);
  assert.equal(await isPretty("?pretty=False", "curl/8.14.1"), false);
  assert.equal(await isPretty("?pretty=0", "curl/8.14.1"), false);
  assert.equal(await isPretty("", "curl/8.14.1"), true);
  assert.equal(await isPretty("?pretty=", "Mozilla/5.0 (X11; Linux x86_64)"), true);
});

apiTest("query: a watch from a revision that isn't reached in 3 s fails with 504", async (api) => {
  const request = api.ask("GET", `${PODS}?watch=1&resourceVersion=99999`);
  await new Promise((resolve) => setTimeout(resolve, 0));
  api.clock.advance(3_000);
  const [{ object }] = await readEvents(await request, 1);
  assert.deepEqual(
    [object.code, object.details.causes[0].reason],
    [504, "ResourceVersionTooLarge"],
  );
});
