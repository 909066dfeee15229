/**
 * Tests of a StatefulSet and a DaemonSet with kubectl: created, scaled, updated to an unusable
 * image, and rolled back.
 */
import assert from "node:assert/strict";
import { HOLLOW, Kubectl, withCluster } from "../system/cluster.ts";
import { systemTest } from "../system/tools.ts";
import { TIMEOUT, untilPasses } from "../until.ts";

const MANIFEST = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: main, image: "good:1"}]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec: {containers: [{name: main, image: "good:1"}]}
`;

/**
 * Hollow nodes run every image, so the unusable one is simulated with a readiness gate that never
 * becomes True.
 */
const BAD = JSON.stringify({
  spec: {
    template: {
      spec: {
        containers: [{ name: "main", image: "bad:1" }],
        readinessGates: [{ conditionType: "example.com/healthy" }],
      },
    },
  },
});

const IMAGES = "-o=jsonpath={.items[*].spec.containers[0].image}";
const SETS = ["statefulset/db", "daemonset/agent"] as const;

systemTest(
  "a StatefulSet and a DaemonSet survive a failed rollout",
  ["kubectl-1.36"],
  (test) =>
    withCluster(HOLLOW, async (cluster) => {
      const kubectl = new Kubectl("kubectl-1.36", cluster);
      const settled = () =>
        Promise.all(SETS.map((set) => kubectl.ok(`rollout status ${set} ${TIMEOUT}`)));
      const pods = (app: string, output: string) => kubectl.ok(`get pods -l app=${app} ${output}`);

      await test.step("both are created and scaled, with ordered names and one daemon pod per node", async () => {
        await kubectl.ok("apply -f -", MANIFEST);
        await settled();
        await kubectl.ok("scale statefulset/db --replicas=4");
        await settled();
        assert.equal(await pods("db", "-o=name"), "pod/db-0\npod/db-1\npod/db-2\npod/db-3\n");
        const nodes = await pods("agent", "-o=jsonpath={.items[*].spec.nodeName}");
        assert.deepEqual(nodes.split(" ").sort(), ["hollow-0", "hollow-1", "hollow-2"]);
      });

      await test.step("a rollout with an unusable image stops at the first pod", async () => {
        for (const set of SETS) await kubectl.ok(`patch ${set} -p '${BAD}'`);
        const hasBad = (images: string) => images.includes("bad:1");
        await kubectl.until(`get pods -l app=db ${IMAGES}`, hasBad);
        await kubectl.until(`get pods -l app=agent ${IMAGES}`, hasBad);
        for (const set of SETS) {
          // The message differs if the time ends before kubectl has begun to watch.
          const status = `rollout status ${set} --timeout=500ms`;
          await untilPasses(async () => assert.match(await kubectl.refused(status), /timed out/));
        }
        assert.equal(await pods("db", IMAGES), "good:1 good:1 good:1 bad:1");
        const images = (await pods("agent", IMAGES)).split(" ").sort();
        assert.deepEqual(images, ["bad:1", "good:1", "good:1"]);
      });

      await test.step("rollout undo restores both, after the failed pod of the StatefulSet is deleted", async () => {
        for (const set of SETS) {
          assert.match(await kubectl.ok(`rollout undo ${set}`), /rolled back/);
        }
        await kubectl.ok("delete pod db-3");
        await settled();
        assert.equal(await pods("db", IMAGES), "good:1 good:1 good:1 good:1");
        assert.equal(await pods("agent", IMAGES), "good:1 good:1 good:1");
        for (const set of SETS) {
          const history = await kubectl.ok(`rollout history ${set}`);
          assert.deepEqual(history.match(/^\d+/gm), ["2", "3"], "revision 1 came back as 3");
        }
      });
    }),
);
