/** Tests of the requests for an autoscaler's metrics. */
import assert from "node:assert/strict";
import type { Resource } from "../../api/resource.ts";
import { serviceUnavailable } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { readForAutoscaler } from "./read_metrics.ts";

Deno.test("metrics are read one at a time, equal ones once, and also after a failure", async () => {
  const calls: string[] = [];
  const list = async ({ plural }: Resource) => {
    calls.push(plural);
    await Promise.resolve();
    calls.push("done");
    if (plural === "b") throw serviceUnavailable("down");
    return { items: [plural] };
  };
  const queries = ["a", "b", "a", "c"]
    .map((metric) => ({ kind: "external", metric, metricSelector: "" } as const));
  const request = { kind: "metrics", namespace: "default", queries } as const;
  assert.deepEqual(await readForAutoscaler(request, { list } as unknown as Client), [
    { kind: "found", value: ["a"] },
    { kind: "problem", message: "down" },
    { kind: "found", value: ["a"] },
    { kind: "found", value: ["c"] },
  ]);
  assert.deepEqual(calls, ["a", "done", "b", "done", "c", "done"]);
});
