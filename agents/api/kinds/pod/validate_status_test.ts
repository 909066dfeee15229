/** Tests of status updates of pods: validation, and fields kept from the previous status. */
import assert from "node:assert/strict";
import type { Pod, PodSpec, PodStatus } from "../../schema/generated/core_v1.ts";
import { pods } from "../../resources.ts";
import { prepared, worded } from "../../../../tests/support/kinds.ts";

const podOf = (status: PodStatus, spec: Partial<PodSpec> = {}): Pod =>
  prepared(pods, { spec: { containers: [{ name: "c", image: "i" }], ...spec }, status }) as Pod;

const ended = (exitCode: number): PodStatus => ({
  containerStatuses: [{
    name: "c",
    image: "",
    imageID: "",
    ready: false,
    restartCount: 0,
    state: { terminated: { exitCode } },
  }],
});
const running: PodStatus = {
  containerStatuses: [{
    name: "c",
    image: "",
    imageID: "",
    ready: true,
    restartCount: 1,
    state: { running: {} },
  }],
};

function refusals(now: Pod, old: Pod): string {
  return worded(pods.rules.validateStatusUpdate?.(now, old)).join("\n");
}

Deno.test("pod status: a container without further restarts can't leave the terminated state", () => {
  const rule = { action: "Restart" as const, exitCodes: { operator: "In" as const, values: [3] } };
  const withRule = { name: "c", restartPolicy: "Never", restartPolicyRules: [rule] };
  const restartsAll = {
    ...withRule,
    name: "d",
    restartPolicyRules: [{ ...rule, action: "RestartAllContainers" as const }],
  };
  const cases: readonly (readonly [Partial<PodSpec>, exitCode: number, isRefused: boolean])[] = [
    [{ restartPolicy: "Always" }, 0, false],
    [{ restartPolicy: "Never" }, 1, true],
    [{ restartPolicy: "OnFailure" }, 0, true],
    [{ restartPolicy: "OnFailure" }, 1, false],
    [{ restartPolicy: "Never", containers: [{ name: "c", restartPolicy: "Always" }] }, 0, false],
    [{ restartPolicy: "Never", containers: [withRule] }, 3, false],
    [{ restartPolicy: "Never", containers: [withRule] }, 4, true],
    [{ restartPolicy: "Never", containers: [{ name: "c" }, restartsAll] }, 137, false],
  ];
  for (const [spec, exitCode, isRefused] of cases) {
    const found = refusals(podOf(running, spec), podOf(ended(exitCode), spec));
    const expected = "status.containerStatuses[0].state: Forbidden: " +
      "may not be transitioned to non-terminated state";
    assert.equal(found, isRefused ? expected : "", JSON.stringify([spec, exitCode]));
  }
});

Deno.test("pod status: podIPs must be valid, with at most one per IP family", () => {
  const cases: readonly (readonly [PodStatus, string])[] = [
    [{ podIPs: [{ ip: "10.0.0.1" }, { ip: "fd00::1" }] }, ""],
    [{ podIPs: [{ ip: "10.0.0.1" }, { ip: "10.0.0.2" }] }, "no more than one IP for each"],
    [{ podIPs: [{ ip: "x" }] }, "status.podIPs[0]: Invalid value"],
    [{ hostIP: "1.2.3.4", hostIPs: [{ ip: "1.2.3.5" }] }, "must be equal to `hostIP`"],
  ];
  for (const [status, expected] of cases) {
    const found = refusals(podOf(status), podOf({}));
    if (expected === "") assert.equal(found, "");
    else assert.ok(found.includes(expected), found);
  }
});

Deno.test("pod status: an update without observedGeneration keeps it", () => {
  const ready = { type: "Ready", status: "True", observedGeneration: 2 };
  const old = podOf({ observedGeneration: 2, conditions: [ready] });
  const draft = podOf({
    conditions: [{ type: "Ready", status: "False" }, { type: "a.b/c", status: "True" }],
  });
  pods.rules.prepareForStatusUpdate?.(draft, old);
  assert.equal(draft.status?.observedGeneration, 2);
  assert.deepEqual(draft.status?.conditions?.map((one) => one.observedGeneration), [2, undefined]);
});
