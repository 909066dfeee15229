/**
 * Tests of claims on simulated nodes: bound when their first pod is placed, together with their
 * volumes.
 */
import assert from "node:assert/strict";
import { HOLLOW, Kubectl, withCluster } from "../system/cluster.ts";
import { systemTest } from "../system/tools.ts";
import { TIMEOUT } from "../until.ts";

const CLAIM = `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
`;
const POD = `apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  terminationGracePeriodSeconds: 0
  containers: [{name: main, image: app, volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
`;
/** Each of its pods has a claim of the set, and one of its own. */
const SET = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  serviceName: db
  selector: {matchLabels: {app: db}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: &claim
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 1Gi}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{name: main, image: app}]
      volumes: [{name: cache, ephemeral: {volumeClaimTemplate: {spec: *claim}}}]
`;
const PHASE = "get pvc data -o jsonpath={.status.phase}";

systemTest("a claim is bound when its first pod is scheduled, and its volume is deleted with it", [
  "kubectl-1.36",
], async (test) => {
  await withCluster(HOLLOW, async (cluster) => {
    const kubectl = new Kubectl("kubectl-1.36", cluster);
    await test.step("a claim without a class waits for its first pod", async () => {
      assert.match(
        await kubectl.ok("get storageclass"),
        /^local-path \(default\) +balsa\/local-path/m,
      );
      await kubectl.ok("apply -f -", CLAIM);
      await kubectl.until("describe pvc data", (text) => /WaitForFirstConsumer/.test(text));
      assert.equal(await kubectl.ok(PHASE), "Pending");
    });
    await test.step("the claim gets a volume on the node of its pod", async () => {
      await kubectl.ok("apply -f -", POD);
      await kubectl.ok(`wait --for=condition=Ready pod/writer ${TIMEOUT}`);
      assert.equal(await kubectl.ok(PHASE), "Bound");
      const node = await kubectl.ok("get pod writer -o jsonpath={.spec.nodeName}");
      const [volume] = JSON.parse(await kubectl.ok("get pv -o json")).items;
      const [term] = volume.spec.nodeAffinity.required.nodeSelectorTerms;
      assert.deepEqual(term.matchExpressions[0].values, [node]);
      assert.equal(volume.status.phase, "Bound");
    });
    await test.step("the volume is expanded when the claim requests more", async () => {
      const more = `{"spec":{"resources":{"requests":{"storage":"3Gi"}}}}`;
      await kubectl.ok(`patch pvc data -p ${more}`);
      await kubectl.until("get pvc data", (text) => /Bound .* 3Gi /.test(text));
    });
    await test.step("a claim is deleted after its pod, together with its volume", async () => {
      await kubectl.ok("delete pvc data --wait=false");
      assert.match(await kubectl.ok("get pvc data"), /Terminating/);
      await kubectl.ok("delete pod writer");
      await kubectl.ok(`wait --for=delete pvc/data ${TIMEOUT}`);
      await kubectl.until("get pv -o name", (text) => text === "");
    });
    await test.step("claims of a StatefulSet and of its pods are created and deleted with it", async () => {
      await kubectl.ok("apply -f -", SET);
      await kubectl.ok(`rollout status statefulset/db ${TIMEOUT}`);
      const claims = await kubectl.ok("get pvc --no-headers");
      const names = [...claims.matchAll(/^(\S+) +Bound/gm)].map(([, name]) => name);
      assert.deepEqual(names, ["data-db-0", "data-db-1", "db-0-cache", "db-1-cache"]);
      await kubectl.ok("delete statefulset db");
      await kubectl.until("get pvc,pv -o name", (text) => text === "");
    });
  });
});
