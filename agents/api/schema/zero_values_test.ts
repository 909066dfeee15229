/** Tests of fields that Go's server writes although no client has set them. */
import assert from "node:assert/strict";
import * as rows from "../resources.ts";
import type { Resource } from "../resource.ts";
import { checkDecoded } from "./strict.ts";
import { fillZeroValues } from "./zero_values.ts";

function filled(row: Resource, parts: Record<string, unknown>): Record<string, unknown> {
  const object = structuredClone(parts);
  fillZeroValues(row.typeName, object);
  return object;
}

/** Objects as written by a user, and as the API server must return them. */
const CASES: readonly (readonly [name: string, Resource, object: object, whole: object])[] = [
  ["missing rules of a role are null", rows.roles, { metadata: {} }, { metadata: {}, rules: null }],
  [
    "an empty list of rules is null",
    rows.roles,
    { metadata: {}, rules: [] },
    { metadata: {}, rules: null },
  ],
  [
    "required lists are empty, not null",
    rows.csiNodes,
    { metadata: {} },
    { metadata: {}, spec: { drivers: [] }, status: {} },
  ],
  [
    "nested structs are present",
    rows.replicaSets,
    {},
    {
      metadata: {},
      spec: {
        selector: undefined,
        template: { metadata: {}, spec: { containers: [] } },
      },
      status: { replicas: 0 },
    },
  ],
  [
    "required numbers are 0",
    rows.disruptionBudgets,
    { metadata: {}, spec: {}, status: {} },
    {
      metadata: {},
      spec: {},
      status: { disruptionsAllowed: 0, currentHealthy: 0, desiredHealthy: 0, expectedPods: 0 },
    },
  ],
  ["missing strings of nodeInfo are empty", rows.nodes, {
    metadata: {},
    status: { nodeInfo: { kubeletVersion: "v1.36.0" }, images: [{ sizeBytes: 1 }] },
  }, {
    metadata: {},
    spec: {},
    status: {
      daemonEndpoints: { kubeletEndpoint: { Port: 0 } },
      images: [{ names: null, sizeBytes: 1 }],
      nodeInfo: {
        architecture: "",
        bootID: "",
        containerRuntimeVersion: "",
        kernelVersion: "",
        kubeProxyVersion: "",
        kubeletVersion: "v1.36.0",
        machineID: "",
        operatingSystem: "",
        osImage: "",
        systemUUID: "",
      },
    },
  }],
  [
    "missing times of an event are null",
    rows.events,
    { metadata: {}, reason: "R" },
    {
      metadata: {},
      reason: "R",
      involvedObject: {},
      source: {},
      firstTimestamp: null,
      lastTimestamp: null,
      eventTime: null,
      reportingComponent: "",
      reportingInstance: "",
    },
  ],
  [
    "nested templates are complete",
    rows.cronJobs,
    { metadata: {}, spec: { schedule: "@daily" } },
    {
      metadata: {},
      spec: {
        schedule: "@daily",
        jobTemplate: {
          metadata: {},
          spec: { template: { metadata: {}, spec: { containers: [] } } },
        },
      },
      status: {},
    },
  ],
];

for (const [name, row, object, whole] of CASES) {
  Deno.test(`zero values: ${name}`, () => {
    assert.deepEqual(
      JSON.parse(JSON.stringify(filled(row, object as Record<string, unknown>))),
      JSON.parse(JSON.stringify(whole)),
    );
  });
}

Deno.test("zero values: containers of a pod and their statuses", () => {
  const pod = filled(rows.pods, {
    metadata: {},
    spec: {
      containers: [{
        name: "c",
        env: [{ name: "A", valueFrom: { resourceFieldRef: { resource: "limits.cpu" } } }],
      }],
    },
    status: {
      conditions: [{ type: "Ready", status: "False" }],
      containerStatuses: [{ name: "c" }],
    },
    // deno-lint-ignore no-explicit-any
  }) as any;
  const [container] = pod.spec.containers;
  assert.deepEqual(container.resources, {});
  assert.equal(container.env[0].valueFrom.resourceFieldRef.divisor, "0");
  assert.deepEqual(pod.status.conditions, [
    { type: "Ready", status: "False", lastProbeTime: null, lastTransitionTime: null },
  ]);
  assert.deepEqual(pod.status.containerStatuses, [{
    name: "c",
    image: "",
    imageID: "",
    ready: false,
    restartCount: 0,
    state: {},
    lastState: {},
  }]);
});

Deno.test("zero values: existing values are kept, frozen parts are not changed", () => {
  const status = Object.freeze({ phase: "Running" });
  const pod = { metadata: { name: "x" }, spec: { containers: [] }, status };
  assert.equal(fillZeroValues(rows.pods.typeName, pod), false);
  assert.equal(pod.status, status);
  const bare = { metadata: { name: "x" } };
  assert.equal(fillZeroValues(rows.pods.typeName, bare), true);
  assert.equal(fillZeroValues(rows.pods.typeName, bare), false);
});

Deno.test("decoding: keeps a null where Go's server writes one, and removes others", () => {
  const object = { metadata: { labels: null }, rules: null };
  const checked = checkDecoded(rows.roles.typeName, object);
  assert.ok(checked.kind === "ok");
  assert.deepEqual(checked.value, { metadata: {}, rules: null });
});
