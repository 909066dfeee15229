/** Tests of requests to a worker thread. */
import assert from "node:assert/strict";
import { ThreadClient } from "./requests.ts";

/** Responds with the number of requests so far; "wait" has its response after that of "go". */
const SOURCE = `
  import { serveRequests } from "${import.meta.resolve("./requests.ts")}";
  const gate = Promise.withResolvers();
  let count = 0;
  serveRequests((request, onProgress) => {
    const number = ++count;
    if (request === "throw") throw new Error("broken");
    if (request === "go") gate.resolve();
    onProgress(0.5);
    return request === "wait" ? gate.promise.then(() => number) : number;
  });`;

function clientOf(keepsIdle: boolean): ThreadClient<string, number> {
  const url = `data:text/javascript,${encodeURIComponent(SOURCE)}`;
  return new ThreadClient(() => new Worker(url, { type: "module" }), { keepsIdle });
}

Deno.test("each request gets its own progress and response, in any order", async () => {
  const client = clientOf(false);
  const fractions: number[] = [];
  const responses = [client.request("wait", (it) => fractions.push(it)), client.request("go")];
  assert.equal(client.pendingCount, 2);
  assert.deepEqual(await Promise.all(responses), [1, 2]);
  assert.deepEqual(fractions, [0.5]);
  assert.equal(await client.request("go"), 1, "the idle thread has ended");
});

Deno.test("an error rejects all pending requests, and the next one starts a thread", async () => {
  using client = clientOf(true);
  const failing = [client.request("wait"), client.request("throw")];
  await Promise.all(failing.map((it) => assert.rejects(it, /broken/)));
  assert.deepEqual([await client.request("next"), await client.request("next")], [1, 2]);
  const waiting = client.request("wait");
  client[Symbol.dispose]();
  await assert.rejects(waiting, /stopped/);
});
