/** Tests that a quota and the scheduler count a pod alike while it is resized. */
import assert from "node:assert/strict";
import { podRequests, useTheSame } from "../../../kube_scheduler/requests.ts";
import type { QuotaAmounts } from "../../quota/amounts.ts";
import type { Around } from "../../quota/contract.ts";
import { POD_MEASURE } from "../../quota/measure_pods.ts";
import type { Pod } from "../../types.ts";

function sized(cpu: number): object {
  return { requests: { cpu: String(cpu) }, limits: { cpu: String(cpu) } };
}

function container(name: string, cpu: number, restartPolicy?: string): object {
  return { name, resources: sized(cpu), restartPolicy };
}

function running(name: string, cpu: number): object {
  return { name, resources: sized(cpu), allocatedResources: { cpu: String(cpu) } };
}

function pod(spec: object, status: object): Pod {
  return { metadata: { name: "p", generation: 2 }, spec, status } as Pod;
}

function usageOf(counted: Pod): QuotaAmounts {
  // The usage of a pod depends on no other object.
  return POD_MEASURE.usage(counted, 0, {} as Around);
}

const INFEASIBLE = { type: "PodResizePending", status: "True", reason: "Infeasible" };

/** The totals are those of Kubernetes 1.37. */
const RESIZES: readonly (readonly [title: string, pod: Pod, cpus: number])[] = [
  [
    "a CPU moves to another container",
    pod(
      { containers: [container("a", 3), container("b", 1)] },
      { containerStatuses: [running("a", 1), running("b", 3)] },
    ),
    4,
  ],
  [
    "a running init container shrinks",
    pod(
      { initContainers: [container("i", 1)], containers: [container("a", 1)] },
      { initContainerStatuses: [running("i", 4)] },
    ),
    4,
  ],
  [
    "a sidecar shrinks",
    pod(
      { initContainers: [container("i", 1, "Always")], containers: [container("a", 1)] },
      { initContainerStatuses: [running("i", 3)], containerStatuses: [running("a", 1)] },
    ),
    4,
  ],
  [
    "a container grows",
    pod({ containers: [container("a", 5)] }, { containerStatuses: [running("a", 1)] }),
    5,
  ],
  [
    "a container can't grow",
    pod(
      { containers: [container("a", 5)] },
      {
        containerStatuses: [running("a", 1)],
        conditions: [{ ...INFEASIBLE, observedGeneration: 2 }],
      },
    ),
    1,
  ],
];

for (const [title, resized, cpus] of RESIZES) {
  Deno.test(`totals: ${title}`, () => {
    const usage = usageOf(resized);
    assert.equal(usage["requests.cpu"], String(cpus));
    assert.equal(usage["limits.cpu"], String(cpus));
    assert.equal(podRequests(resized).cpuMilli, cpus * 1000);
  });
}

Deno.test("totals: a quota charges the resize that follows an infeasible one", () => {
  const resized = pod(
    { containers: [container("a", 5)] },
    {
      containerStatuses: [running("a", 1)],
      conditions: [{ ...INFEASIBLE, observedGeneration: 1 }],
    },
  );
  assert.equal(usageOf(resized)["requests.cpu"], "5");
});

Deno.test("totals: the scheduler notices an allocation that is not in use yet", () => {
  const spec = { containers: [container("a", 1)] };
  const allocated = pod(spec, {
    containerStatuses: [{ name: "a", allocatedResources: { cpu: "2" } }],
  });
  assert.equal(podRequests(allocated).cpuMilli, 2000);
  assert.equal(useTheSame(pod(spec, {}), allocated), false);
});

Deno.test("totals: the scheduler counts a pod's own resources until they have shrunk", () => {
  const resized = pod(
    { resources: sized(1), containers: [{ name: "a" }] },
    { resources: sized(3) },
  );
  assert.equal(podRequests(resized).cpuMilli, 3000);
});
