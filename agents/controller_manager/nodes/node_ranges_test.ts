/**
 * Tests of pod address ranges: division, allocation without overlap, and release after the node's
 * deletion.
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import { memoryView } from "../../../tests/fakes/memory_view.ts";
import { parseBlock } from "../../api/ip.ts";
import type { KubeObject } from "../../api/meta.ts";
import { nodes } from "../../api/resources.ts";
import { BlockPool } from "./block_pool.ts";
import { type NodeRangesConfig, rangeProblems } from "./node_ranges.ts";
import { nodeRangesController } from "./plan_node_ranges.ts";

Deno.test("a range is divided into blocks, and each is allocated once", () => {
  const cases: readonly [string, number, string[]][] = [
    ["10.42.0.0/16", 24, ["10.42.0.0/24", "10.42.1.0/24", "10.42.2.0/24"]],
    ["10.42.7.9/23", 24, ["10.42.6.0/24", "10.42.7.0/24"]],
    ["10.0.0.0/30", 30, ["10.0.0.0/30"]],
    ["fd00::/56", 64, ["fd00::/64", "fd00:0:0:1::/64", "fd00:0:0:2::/64"]],
    ["fd00::/112", 120, ["fd00::/120", "fd00::100/120", "fd00::200/120"]],
  ];
  for (const [range, size, expected] of cases) {
    const pool = new BlockPool(parseBlock(range)!, size);
    assert.deepEqual(expected.map(() => pool.take()), expected, range);
  }
  const small = new BlockPool(parseBlock("10.0.0.0/30")!, 31);
  assert.deepEqual([1, 2, 3].map(() => small.take()), ["10.0.0.0/31", "10.0.0.2/31", null]);
  small.release(parseBlock("10.0.0.0/31")!);
  assert.equal(small.take(), "10.0.0.0/31");
});

Deno.test("an allocated block never overlaps an occupied range of any size", () => {
  fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.nat(255), fc.integer({ min: 16, max: 32 })), { maxLength: 6 }),
      (occupied) => {
        const pool = new BlockPool(parseBlock("10.1.0.0/20")!, 24);
        const blocks = occupied.map(([third, length]) => parseBlock(`10.1.${third}.0/${length}`)!);
        for (const block of blocks) pool.occupy(block);
        const seen = new Set<string>();
        for (let text = pool.take(); text !== null; text = pool.take()) {
          assert(!seen.has(text));
          seen.add(text);
          const taken = parseBlock(text)!;
          for (const block of blocks) {
            const shift = 32n - BigInt(Math.min(block.prefixLength, taken.prefixLength));
            assert.notEqual(taken.bits >> shift, block.bits >> shift, text);
          }
        }
      },
    ),
    { numRuns: 200 },
  );
});

const node = (name: string, podCIDRs?: string[]): KubeObject => ({
  metadata: { name, uid: name },
  spec: podCIDRs && { podCIDRs },
});

/** Plans one node after the other against changing lists of nodes; "" = nothing is written. */
function planner(config: NodeRangesConfig) {
  const row = nodeRangesController(config);
  return (name: string, all: readonly KubeObject[]) => {
    const [action] = row.plan(name, { view: memoryView(row, [[nodes, all]]), nowMillis: 0 });
    if (action?.kind === "event") return action.reason;
    if (action?.kind !== "patch") return "";
    return (action.body as { spec: { podCIDRs: string[] } }).spec.podCIDRs.join();
  };
}

Deno.test("each node gets a range per IP family, without overlap with other nodes and Services", () => {
  const plan = planner({
    clusterCidrs: ["10.42.0.0/16", "fd00::/56"],
    serviceCidrs: ["10.42.2.0/23"],
  });
  const old = node("old", ["10.42.1.0/24", "fd00:0:0:1::/64"]);
  const all = [node("a"), old, node("b")];
  assert.equal(plan("a", all), "10.42.0.0/24,fd00::/64");
  assert.equal(plan("a", all), "10.42.0.0/24,fd00::/64", "the same where a write failed");
  assert.equal(plan("b", all), "10.42.4.0/24,fd00:0:0:2::/64");
  assert.equal(plan("old", all), "");
});

Deno.test("the range of a deleted node is free again, and an event reports that none is free", () => {
  const plan = planner({ clusterCidrs: ["10.42.0.0/23"] });
  const [a, b, c] = ["a", "b", "c"].map((name) => node(name));
  assert.equal(plan("a", [a, b, c]), "10.42.0.0/24");
  assert.equal(plan("b", [a, b, c]), "10.42.1.0/24");
  assert.equal(plan("c", [a, b, c]), "CIDRNotAvailable");
  assert.equal(plan("a", [b, c]), "");
  assert.equal(plan("c", [b, c]), "10.42.0.0/24");
});

Deno.test("invalid combinations of ranges are rejected", () => {
  const cases: readonly [NodeRangesConfig, RegExp | null][] = [
    [{ clusterCidrs: ["10.42.0.0/16"] }, null],
    [{ clusterCidrs: ["fd00::/48", "10.42.0.0/16"] }, null],
    [{ clusterCidrs: [] }, /there must be one range/],
    [{ clusterCidrs: ["10.42.0.0/16", "10.43.0.0/16"] }, /there must be one range/],
    [{ clusterCidrs: ["10.42.0.0"] }, /10\.42\.0\.0 is not a range/],
    [{ clusterCidrs: ["10.42.0.0/25"] }, /\/24 does not fit into 10\.42\.0\.0\/25/],
    [{ clusterCidrs: ["fd00::/32"] }, /more than 65536 blocks of \/64/],
    [{ clusterCidrs: ["fd00::/32"], maskSizeIpv6: 48 }, null],
  ];
  for (const [config, problem] of cases) {
    assert.match(rangeProblems(config).join(), problem ?? /^$/);
  }
});
