/** Tests of Jobs that succeed and fail, a CronJob and an autoscaler, with kubectl. */
import assert from "node:assert/strict";
import { HOLLOW, Kubectl, withCluster } from "../system/cluster.ts";
import { systemTest } from "../system/tools.ts";
import { TIMEOUT } from "../until.ts";

const MANIFEST = `
apiVersion: batch/v1
kind: Job
metadata: {name: twenty}
spec:
  completions: 20
  parallelism: 5
  completionMode: Indexed
  template:
    spec: {restartPolicy: Never, containers: [{name: main, image: "any:1"}]}
---
apiVersion: batch/v1
kind: Job
metadata: {name: broken}
spec:
  completions: 2
  parallelism: 2
  backoffLimit: 1
  template:
    metadata: {annotations: {balsa.dev/exit-code: "3"}}
    spec: {restartPolicy: Never, containers: [{name: main, image: "any:1"}]}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: often}
spec:
  schedule: "@every 1s"
  jobTemplate:
    spec:
      template:
        spec: {restartPolicy: Never, containers: [{name: main, image: "any:1"}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: busy}
spec:
  replicas: 2
  selector: {matchLabels: {app: busy}}
  template:
    metadata: {labels: {app: busy}, annotations: {balsa.dev/usage-memory: 100Mi}}
    spec:
      containers: [{name: main, image: "any:1", resources: {requests: {memory: 100Mi}}}]
`;

systemTest(
  "Jobs finish, a CronJob creates Jobs, and an autoscaler scales",
  ["kubectl-1.36"],
  (test) =>
    withCluster(HOLLOW, async (cluster) => {
      const kubectl = new Kubectl("kubectl-1.36", cluster);
      const read = (object: string, path: string) =>
        kubectl.ok(`get ${object} -o=jsonpath={${path}}`);
      await kubectl.ok("apply -f -", MANIFEST);

      await test.step("an indexed Job with 20 completions completes each index once", async () => {
        await kubectl.ok(`wait --for=condition=complete job/twenty ${TIMEOUT}`);
        assert.equal(await read("job/twenty", ".status.completedIndexes"), "0-19");
        assert.match(await kubectl.ok("get job twenty"), /Complete +20\/20/);
        const pods = await kubectl.ok("get pods -l job-name=twenty -o name");
        assert.equal(pods.trim().split("\n").length, 20);
      });

      await test.step("a Job fails at its backoffLimit, with the reason in an event", async () => {
        await kubectl.ok(`wait --for=condition=failed job/broken ${TIMEOUT}`);
        assert.equal(await read("job/broken", ".status.failed"), "2");
        const events = await kubectl.until(
          "events --for job/broken",
          (text) => text.includes("BackoffLimitExceeded"),
        );
        assert.match(events, /Job has reached the specified backoff limit/);
      });

      await test.step("a CronJob creates a Job that completes", async () => {
        await kubectl.until(
          "get cronjob often -o=jsonpath={.status}",
          (text) => text.includes("lastSuccessfulTime"),
        );
        assert.match(await kubectl.ok("get jobs -o name"), /^job.batch\/often-\d+$/m);
      });

      await test.step("Jobs are deleted with their pods, by a client and after ttlSecondsAfterFinished", async () => {
        await kubectl.ok("delete job twenty");
        await kubectl.ok(`patch job broken -p '{"spec":{"ttlSecondsAfterFinished":0}}'`);
        for (const name of ["twenty", "broken"]) {
          await kubectl.until(`get jobs,pods -l job-name=${name} -o name`, (text) => text === "");
        }
      });

      await test.step("memory utilization of twice the target doubles the replicas", async () => {
        await kubectl.ok("autoscale deployment busy --min=2 --max=8 --memory=50%");
        await kubectl.until("get deployment busy", (text) => /\b4\/4\b/.test(text));
        assert.match(await kubectl.ok("get hpa busy"), /memory: \d+%\/50%/);
      });
    }),
);
