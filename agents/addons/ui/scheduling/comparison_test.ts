/** Tests of the comparison of two arrangements. */
import assert from "node:assert/strict";
import { node, podSpec } from "../../../../tests/support/fork_objects.ts";
import type { KubeObject } from "../../../api/meta.ts";
import type { Resource } from "../../../api/resource.ts";
import type { ListingClient } from "../../../lab/explain/cluster.ts";
import { arrange } from "./arrange.ts";
import { comparisonOf } from "./comparison.ts";

Deno.test("only pods on which the sides differ are listed, first those without a node", () => {
  const current = new Map(Object.entries({ stays: "a", both: "a", one: "a", waits: "" }));
  const side = (nodes: Record<string, string>) => ({
    current,
    nodes: new Map(Object.entries(nodes)),
    pending: 0,
    usedNodes: 2,
    fullest: { cpu: 0, memory: 0 },
  });
  const { moved } = comparisonOf([
    side({ stays: "a", both: "b", one: "a", waits: "b" }),
    side({ stays: "a", both: "b", one: "", waits: "a" }),
  ]);
  assert.deepEqual(moved, [
    { pod: "one", current: "a", nodes: ["a", ""] },
    { pod: "waits", current: "", nodes: ["b", "a"] },
  ]);
});

Deno.test("pods of DaemonSets keep their room, and don't make a node count as used", async () => {
  const pod = (name: string, cpu: number, nodeName: string, kind: string, second: number) => ({
    metadata: {
      ...{ name, namespace: "default", uid: name },
      creationTimestamp: `2026-01-01T00:00:0${second}Z`,
      ownerReferences: [{ apiVersion: "apps/v1", kind, name: "o", uid: "o", controller: true }],
    },
    spec: podSpec(cpu, { nodeName }),
  });
  const objects: Record<string, KubeObject[]> = {
    nodes: [node("a", 4), node("b", 8)],
    pods: [
      pod("web", 4, "b", "ReplicaSet", 0),
      ...["a", "b"].map((name) => pod(`agent-${name}`, 1, name, "DaemonSet", 1)),
    ],
  };
  const list = ({ plural }: Resource) =>
    Promise.resolve({ items: objects[plural] ?? [], metadata: { resourceVersion: "1" } });
  const { nodes, pending, usedNodes } = await arrange({ list } as ListingClient, {
    at: "",
    config: {},
  });
  assert.deepEqual([...nodes.values()], ["b", "a", "b"]);
  assert.deepEqual([pending, usedNodes], [0, 1]);
});
