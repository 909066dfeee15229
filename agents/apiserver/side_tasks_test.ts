/** Tests that background tasks of the server tolerate invalid values in the store. */
import assert from "node:assert/strict";
import { resources } from "../api/resources.ts";
import { startRealApi } from "../../tests/fakes/api_server.ts";
import { prefixOf } from "./cache/lookup.ts";
import { encodeKey } from "./registry.ts";

const VALUES: readonly unknown[] = [
  null,
  [],
  "text",
  {},
  { metadata: null },
  { metadata: { name: "odd", namespace: "default" } },
  { metadata: { name: "odd", namespace: "default" }, spec: null, status: null },
  {
    metadata: { name: "odd", namespace: "default", deletionTimestamp: 7, finalizers: "x" },
    spec: 7,
  },
];

Deno.test("background tasks: invalid values of every kind in the store don't stop the server", async () => {
  const api = await startRealApi();
  const settle = () => new Promise((resolve) => setTimeout(resolve, 20));
  const keys = resources.map((resource) =>
    encodeKey(`${prefixOf(resource)}${resource.namespaced ? "default/" : ""}odd`)
  );
  try {
    for (const odd of VALUES) {
      const value = new TextEncoder().encode(JSON.stringify(odd));
      for (const key of keys) await api.store.put({ kind: "put", key, value, lease: 0n });
      // Runs the periodic tasks and their retries.
      for (let i = 0; i < 10; i++) {
        await settle();
        api.clock.advance(10_000);
      }
    }
    for (const key of keys) await api.store.deleteRange({ kind: "deleteRange", key });
    await settle();
    api.clock.advance(10_000);
    await settle();
    const made = await api.ask("POST", "/api/v1/namespaces/default/services", {
      metadata: { name: "web" },
      spec: { ports: [{ port: 80 }] },
    });
    assert.equal(made.status, 201, made.text);
  } finally {
    await api.close();
  }
});
