/** Tests of the selection of headlines and losses. */
import assert from "node:assert/strict";
import { ratioOf } from "../harness/figures.ts";
import type { BenchResult, DataItem } from "../harness/result.ts";
import { headlinesOf, lossesOf } from "./comparisons.ts";

function lossesIn(id: string, ...dataItems: DataItem[]): [string, number][] {
  const results = new Map([[id, { dataItems } as unknown as BenchResult]]);
  return lossesOf(results).map(({ figure, what }) => [what, ratioOf(figure)]);
}

function row(Name: string, unit: string, data: DataItem["data"], labels = {}): DataItem {
  return { data, unit, labels: { Name, ...labels } };
}

Deno.test("a lower rate and a higher cost are losses, and nothing else is", () => {
  const losses = lossesIn(
    "store",
    row("slower", "requests/s", { Average: 1, Peer: 2 }),
    row("faster", "requests/s", { Average: 2, Peer: 1 }),
    row("larger", "MB", { Average: 4, Peer: 1 }),
    row("smaller", "MB", { Average: 1, Peer: 4 }),
    row("even", "ms", { Average: 1001, Peer: 1000 }),
    row("alone", "ms", { Average: 1 }),
    row("count", "", { Average: 1, Peer: 2 }),
  );
  assert.deepEqual(losses, [
    ["store, tiny values: slower", 0.5],
    ["store, tiny values: larger", 0.25],
  ]);
});

Deno.test("a measure that several rows lose is listed once, with their number and the worst", () => {
  const rows = [2, 10, 0.5].map((CpuMicros, at) =>
    row(`row ${at}`, "requests/s", { Average: 2, Peer: 1, CpuMicros, PeerCpuMicros: 1 })
  );
  assert.deepEqual(lossesIn("clients", ...rows), [[
    "API server: **CPU time** (2 of 3): row 1",
    0.1,
  ]]);
});

Deno.test("a scheduler is a peer only in a workload whose pods it has all bound", () => {
  const run = (Scheduler: string, Average: number, unbound_pods: number) =>
    row("Burst/5Nodes", "pods/s", { Average, unbound_pods }, { Scheduler, Server: "Balsa" });
  assert.deepEqual(lossesIn("schedulers", run("balsa", 1, 0), run("a", 2, 0), run("b", 9, 1)), [
    ["schedulers side by side: **rate**: Burst", 0.5],
  ]);
});

Deno.test("a headline without a result is an error", () => {
  assert.throws(() => headlinesOf(new Map()), /up\.json has no row "time to ready/);
});
