/**
 * Tests that controllers, the scheduler and a restart of `balsa up` handle objects whose int64 fields
 * have the largest value, and keep that value.
 */
import assert from "node:assert/strict";
import { freePort } from "../../free_port.ts";
import { until } from "../../until.ts";
import { HOLLOW, Kubectl, makeDataDir, startCluster } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";

const MAX = "9223372036854775807";

const template = (app: string, restartPolicy = "Always") => ({
  metadata: { labels: { app } },
  spec: {
    restartPolicy,
    terminationGracePeriodSeconds: "MAX",
    tolerations: [{ operator: "Exists", effect: "NoExecute", tolerationSeconds: "MAX" }],
    containers: [{ name: "c", image: "i", lifecycle: { preStop: { sleep: { seconds: "MAX" } } } }],
  },
});
const object = (apiVersion: string, kind: string, rest: object) => (
  { apiVersion, kind, metadata: { name: kind.toLowerCase() }, ...rest }
);
const workload = (kind: string) =>
  object("apps/v1", kind, {
    spec: { selector: { matchLabels: { app: kind } }, template: template(kind) },
  });
const job = { activeDeadlineSeconds: "MAX", template: template("Job", "Never") };

const OBJECTS = [
  object("v1", "ResourceQuota", { spec: { hard: { pods: "100" } } }),
  object("apps/v1", "ControllerRevision", {
    metadata: { name: "adopted", labels: { app: "StatefulSet" } },
    revision: "MAX",
    data: { spec: { template: { metadata: { generation: "MAX" } } } },
  }),
  object("resource.k8s.io/v1", "ResourceSlice", {
    spec: {
      driver: "example.com",
      allNodes: true,
      pool: { name: "p", generation: "MAX", resourceSliceCount: "MAX" },
      devices: [{ name: "d", attributes: { id: { int: "MAX" } } }],
    },
  }),
  ...["Deployment", "StatefulSet", "DaemonSet"].map(workload),
  object("batch/v1", "Job", { spec: job }),
  object("batch/v1", "CronJob", {
    spec: { schedule: "0 0 1 1 *", startingDeadlineSeconds: "MAX", jobTemplate: { spec: job } },
  }),
];

systemTest("large integers: exact in the pods of all workloads", ["kubectl-1.36"], async () => {
  const options = { dataDir: await makeDataDir(), port: freePort() };
  const start = () => startCluster({ ...options, flags: [...HOLLOW, "--hollow-nodes", "1"] });
  let cluster = await start();
  const kubectl = new Kubectl("kubectl-1.36", cluster);
  const placed = "-o jsonpath={.items[?(@.spec.nodeName)].spec.terminationGracePeriodSeconds}";
  const arePlaced = async () =>
    await kubectl.ok(`get pods ${placed}`) === Array(4).fill(MAX).join(" ");
  try {
    const list = JSON.stringify({ apiVersion: "v1", kind: "List", items: OBJECTS });
    await kubectl.ok("create -f -", list.replaceAll('"MAX"', MAX));
    await until(arePlaced, 300);
    await kubectl.ok("taint nodes --all a=b:NoExecute");
    assert.equal(await cluster.stop(), 0);
    const printed = cluster.printed();
    cluster = await start();
    assert.ok(await arePlaced());
    const before = await kubectl.ok("get pods -o name");
    await kubectl.ok("delete pods -l app=Deployment");
    await until(
      async () => await arePlaced() && await kubectl.ok("get pods -o name") !== before,
      300,
    );
    assert.doesNotMatch(printed + cluster.printed(), /BigInt|TypeError/);
  } finally {
    await cluster.kill();
    await Deno.remove(options.dataDir, { recursive: true });
  }
});
