/** Tests of the shares that the heat map of nodes shows. */
import assert from "node:assert/strict";
import type { Node, Pod } from "../../../api/types.ts";
import { nodeLoads } from "./node_loads.ts";

Deno.test("a node's load is the share of each resource that its unfinished pods request", () => {
  const ready = [{ type: "Ready", status: "True" }];
  const allocatable = { cpu: "4", memory: "8Gi", pods: "10", "example.com/gpu": "2" };
  const nodes = [
    { metadata: { name: "b" }, spec: { unschedulable: true }, status: { conditions: ready } },
    {
      metadata: { name: "a", labels: { zone: "z1" } },
      spec: { taints: [{ key: "k", effect: "NoSchedule" }] },
      status: { conditions: ready, allocatable },
    },
  ] as unknown as Node[];
  const requests = { cpu: "1", memory: "2Gi", "example.com/gpu": "1" };
  const pod = (nodeName: string, phase = "Running") => ({
    metadata: {},
    spec: { nodeName, containers: [{ name: "c", resources: { requests } }] },
    status: { phase },
  });
  const pods = [pod("a"), pod("a"), pod("a", "Succeeded"), pod("")] as unknown as Pod[];
  const usage = [{ metadata: { name: "a" }, usage: { cpu: "1000m", memory: "2Gi" } }];
  assert.deepEqual(nodeLoads(nodes, pods, usage), [
    {
      name: "a",
      isOpen: true,
      labels: { zone: "z1" },
      taints: ["k:NoSchedule"],
      requests: { pods: 0.2, cpu: 0.5, memory: 0.5, "example.com/gpu": 1 },
      usage: { pods: 0, cpu: 0.25, memory: 0.25, "example.com/gpu": 0 },
    },
    { name: "b", isOpen: false, labels: {}, taints: [], requests: {}, usage: {} },
  ]);
});
