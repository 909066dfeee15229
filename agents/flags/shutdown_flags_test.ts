/** Tests of the shutdown periods of a node in a KubeletConfiguration and in flags. */
import assert from "node:assert/strict";
import { parseFlags } from "../../store/base/flags/flag_table.ts";
import { readKubeletDocument } from "../commands/kubelet_configuration.ts";
import { periodsOf, SHUTDOWN_FLAGS, shutdownProblems } from "./shutdown_flags.ts";

const HEAD = { apiVersion: "kubelet.config.k8s.io/v1beta1", kind: "KubeletConfiguration" };
const CRITICAL = 2_000_000_000;

/** @returns the periods, or the problem */
function read(fields: object): unknown {
  const { problems, values } = readKubeletDocument({ ...HEAD, ...fields }, "/");
  assert.deepEqual(problems, []);
  const environment = (name: string) => values.get(name);
  const parsed = parseFlags({ Flags: SHUTDOWN_FLAGS }, [], { environment });
  if (parsed.kind !== "values") return parsed;
  const wrong = shutdownProblems(parsed.values);
  return wrong.length > 0 ? wrong.join() : periodsOf(parsed.values);
}

const times = (total: string, critical: string) => ({
  shutdownGracePeriod: total,
  shutdownGracePeriodCriticalPods: critical,
});
const byPriority = {
  shutdownGracePeriodByPodPriority: [
    { priority: 1_000, shutdownGracePeriodSeconds: 10 },
    { shutdownGracePeriodSeconds: 20 },
  ],
};

const cases: readonly (readonly [name: string, fields: object, expected: unknown])[] = [
  ["zeros, as kubeadm writes them", times("0s", "0s"), []],
  ["a period and its part for critical pods", times("1m", "10s"), [
    { priority: 0, seconds: 50 },
    { priority: CRITICAL, seconds: 10 },
  ]],
  ["periods by priority", byPriority, [
    { priority: 0, seconds: 20 },
    { priority: 1_000, seconds: 10 },
  ]],
  ["a part that exceeds the period", times("10s", "20s"), /critical-pods is a part/],
  ["less than a second", times("500ms", "0s"), /must be 0s, or at least 1s/],
  ["both types of periods", { ...byPriority, ...times("10s", "0s") }, /replaces the other flags/],
];

for (const [name, fields, expected] of cases) {
  Deno.test(`shutdown periods: ${name}`, () => {
    const found = read(fields);
    if (expected instanceof RegExp) assert.match(String(found), expected);
    else assert.deepEqual(found, expected);
  });
}

Deno.test("a time without a priority is rejected", () => {
  const parsed = parseFlags({ Flags: SHUTDOWN_FLAGS }, [
    "--shutdown-grace-period-by-pod-priority=20s",
  ]);
  assert.match(JSON.stringify(parsed), /must be PRIORITY=TIME/);
});
