/** Tests of the addresses and the configuration of hollow nodes. */
import assert from "node:assert/strict";
import {
  HOLLOW_DEFAULTS,
  hollowNode,
  nodeAddress,
  podPrefix,
  podPrefixOf,
  validateHollowConfig,
} from "./plan_hollow.ts";

Deno.test("hollow: addresses are unique for 100,000 nodes", () => {
  const count = 100_000;
  assert.equal(new Set(Array.from({ length: count }, (_, i) => nodeAddress(i))).size, count);
  assert.equal(new Set(Array.from({ length: count }, (_, i) => podPrefix(i))).size, count);
  const prefixes = [254, 3047, 3048, 99_999].map(podPrefix);
  assert.deepEqual(prefixes, ["10.245.0", "10.255.253", "240.0.0", "241.125.177"]);
  assert.equal(podPrefixOf({ metadata: {}, spec: { podCIDR: "10.42.7.0/24" } }, 0), "10.42.7");
  assert.equal(nodeAddress(255), "172.16.1.0");
  assert.equal(hollowNode(HOLLOW_DEFAULTS, 300, 0).spec.podCIDR, "10.245.46.0/24");
});

Deno.test("hollow: every problem of a configuration is reported by name", () => {
  assert.deepEqual(validateHollowConfig(HOLLOW_DEFAULTS), []);
  const problems = validateHollowConfig({
    ...HOLLOW_DEFAULTS,
    nodes: 0,
    pods: 300,
    namePrefix: "A",
  });
  assert.deepEqual(problems.map((problem) => problem.split(":")[0]), [
    "nodes",
    "pods",
    "namePrefix",
  ]);
});
