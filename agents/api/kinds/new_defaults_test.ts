/** Tests that objects stored by Kubernetes 1.36 are read with the defaults of 1.37. */
import assert from "node:assert/strict";
import { prepared } from "../../../tests/support/kinds.ts";
import { findResource, inStoredVersion } from "../resources.ts";

const statefulSets = findResource("apps", "v1", "statefulsets")!;
const csiDrivers = findResource("storage.k8s.io", "v1", "csidrivers")!;

Deno.test("StatefulSet: is read with the default of maxUnavailable", () => {
  const current = prepared(statefulSets, { apiVersion: "apps/v1", spec: {} });
  const older = structuredClone(current);
  delete older.spec.updateStrategy.rollingUpdate.maxUnavailable;
  assert.deepEqual(inStoredVersion(statefulSets, older), current);
  const strategies = [{}, { type: "OnDelete" }, { type: "RollingUpdate" }, {
    type: "RollingUpdate",
    rollingUpdate: { maxUnavailable: "50%" },
  }];
  for (const updateStrategy of strategies) {
    const stored = prepared(statefulSets, { apiVersion: "apps/v1", spec: { updateStrategy } });
    assert.equal(inStoredVersion(statefulSets, stored), stored);
  }
});

Deno.test("CSIDriver: is read with the default of preventPodSchedulingIfMissing", () => {
  const stored = prepared(csiDrivers, { apiVersion: "storage.k8s.io/v1", spec: {} });
  const older = structuredClone(stored);
  delete older.spec.preventPodSchedulingIfMissing;
  assert.deepEqual(inStoredVersion(csiDrivers, older), stored);
  stored.spec.preventPodSchedulingIfMissing = true;
  assert.equal(inStoredVersion(csiDrivers, stored), stored);
});
