/** Tests of the line of `balsa status` about the paths of pods. */
import assert from "node:assert/strict";
import type { CheckResult } from "../../machine/check_result.ts";
import { describePaths } from "./describe_paths.ts";

const DNS: CheckResult = { state: "ok", subject: "pod DNS", detail: "pods reach the DNS server" };

function skipped(subject: string, reason: string): CheckResult {
  return { state: "skipped", subject, detail: `not checked: ${reason}` };
}

Deno.test("a skipped path is named with its reason, once for each subject", () => {
  const paths = [
    DNS,
    skipped("pod API", "no server"),
    skipped("pod to pod", "no pod on a"),
    skipped("pod to pod", "no pod on b"),
  ];
  assert.equal(
    describePaths(1, paths),
    "checked from this machine; skipped: pod API (no server), pod to pod (no pod on a)",
  );
});

Deno.test("a hint about a firewall is not a skipped path", () => {
  const paths = [DNS, skipped("open ports", "a firewall filters connections")];
  assert.equal(describePaths(1, paths), "checked from this machine");
});
