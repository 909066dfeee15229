/** Tests of the requests for an autoscaler's metrics. */
import assert from "node:assert/strict";
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { serviceUnavailable } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { pathOf } from "../../client/https.ts";
import { queryOf } from "./metric_replicas.ts";
import { usageFigures } from "./pod_figures.ts";
import { type Found, type MetricQuery, readForAutoscaler } from "./read_metrics.ts";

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

/** @returns the result of a query, and the URL that the adapter receives */
async function read(query: MetricQuery, items: readonly object[]) {
  let url = "";
  const list = (row: Resource, { namespace, limit: _, ...options }: Record<string, string>) => {
    url = decodeURIComponent(pathOf(row, { namespace }, options));
    return Promise.resolve({ items });
  };
  const request = { kind: "metrics", namespace: "n", queries: [query] } as const;
  const results = await readForAutoscaler(request, { list } as unknown as Client);
  return { url, result: (results as Found<KubeObject[]>[])[0] };
}

Deno.test("an external metric is requested in lower case, with equalities for matchLabels", async () => {
  const metric = { name: "s0-Jobs", selector: { matchLabels: { "keda.sh/name": "worker" } } };
  const external = { metric, target: { type: "Value", value: "1" } } as const;
  const { url } = await read(queryOf({ type: "External", external }, "", () => ""), []);
  const path = "/apis/external.metrics.k8s.io/v1beta1/namespaces/n/s0-jobs";
  assert.equal(url, `${path}?labelSelector=keda.sh/name=worker`);
});

Deno.test("a value that is not a quantity, or a second one of an object, is a problem", async () => {
  const common = { metric: "m", metricSelector: "" };
  const object = { kind: "Service", name: "web" };
  const usage = { kind: "usage", podSelector: "" } as const;
  const cases: readonly [MetricQuery, object[], string][] = [
    [{ kind: "external", ...common }, [{ value: "1k" }, { value: 1.5 }, { value: null }], "found"],
    [{ kind: "external", ...common }, [{ value: "NaN" }], "problem"],
    [usage, [{ containers: [{ usage: { cpu: "much" } }] }], "problem"],
    [{ kind: "object", object, resource: "services", ...common }, [{}, {}], "problem"],
  ];
  for (const [query, items, expected] of cases) {
    assert.equal((await read(query, items)).result.kind, expected, JSON.stringify(items));
  }
});

Deno.test("a pod with null for its containers or their usage has no value", async () => {
  const items = [null, [{ name: "c", usage: null }], [{ name: "c", usage: { cpu: "2m" } }]]
    .map((containers, at) => ({ metadata: { name: `p${at}` }, timestamp: null, containers }));
  const { result } = await read({ kind: "usage", podSelector: "" }, items);
  assert(result.kind === "found");
  assert.deepEqual([...usageFigures(result.value, { resource: "cpu" }).keys()], ["p2"]);
});
