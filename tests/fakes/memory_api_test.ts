/** Tests that the API in memory rejects a component's invalid writes. */
import assert from "node:assert/strict";
import { pods } from "../../agents/api/resources.ts";
import { ManualClock } from "../../agents/machine/manual_clock.ts";
import { MemoryApi } from "./memory_api.ts";

Deno.test("a validated client can change an incomplete object, but add no error", async () => {
  const api = new MemoryApi(new ManualClock());
  const component = api.validatedClient("component");
  const metadata = { namespace: "default", name: "web" };
  const incomplete = { metadata, spec: { containers: [] } };
  await assert.rejects(component.create(pods, incomplete), /spec\.containers: Required/);
  await api.client().create(pods, incomplete);
  const patch = (body: object) =>
    component.patch(pods, metadata, { type: "application/merge-patch+json", body });
  await patch({ metadata: { labels: { app: "web" } } });
  await assert.rejects(patch({ metadata: { labels: { app: "a b" } } }), /metadata\.labels/);
  await assert.rejects(patch({ spec: { nodeName: "n" } }), /pod updates may not change/);
});
