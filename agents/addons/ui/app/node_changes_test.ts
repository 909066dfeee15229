/** Tests of the count of the changes of nodes. */
import assert from "node:assert/strict";
import { countChanges } from "./node_changes.ts";
import type { Row } from "./rows.ts";

function nodeOf(name: string, fields: Partial<Row> = {}): Row {
  const metadata = { uid: name, version: "1", namespace: "", name, created: 0, labels: {} };
  return { ...metadata, cells: ["Ready"], ...fields };
}

Deno.test("a change that scheduling depends on is counted, and a heartbeat is not", () => {
  const countAfter = (...changed: readonly Row[]) => {
    const rows = [nodeOf("a"), nodeOf("b")];
    const first = countChanges({ count: 0, rows: [] }, rows, 0);
    rows.splice(1, 1, ...changed);
    return countChanges(first, rows, 0).count - first.count;
  };
  assert.equal(countAfter(nodeOf("b", { version: "2" })), 0);
  const changes: readonly Partial<Row>[] = [
    { name: "c" },
    { cells: ["NotReady"] },
    { labels: { disk: "ssd" } },
    { size: { cpu: 1, memory: 1 } },
    { traits: { name: "b", taints: [{ key: "team", effect: "NoSchedule" }] } },
  ];
  for (const fields of changes) assert.equal(countAfter(nodeOf("b", fields)), 1);
  assert.equal(countAfter(), 1);
});

Deno.test("the fields of unchanged rows are not read", () => {
  const get = () => assert.fail("a field was read");
  const unchanged = new Proxy(nodeOf("a"), { get });
  const last = { count: 1, rows: [unchanged, nodeOf("b")] };
  assert.equal(countChanges(last, [unchanged, nodeOf("b")], 0).count, 1);
});
