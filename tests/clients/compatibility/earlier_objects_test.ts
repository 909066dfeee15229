/**
 * Tests that objects which the release for Kubernetes 1.36 has stored are served in their old and
 * their new versions, and can still be changed; and that it can read this release's objects.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { KubeObject } from "../../../agents/api/meta.ts";
import type { Resource } from "../../../agents/api/resource.ts";
import * as rows from "../../../agents/api/resources.ts";
import type { Client } from "../../../agents/client/client.ts";
import { freePort } from "../../free_port.ts";
import { TIMEOUT, until } from "../../until.ts";
import { BALSA, balsa, clientOf, HOLLOW, startBalsa, type StartWay } from "../../system/cluster.ts";
import { startWayOf } from "../../system/releases.ts";
import { withDirectory } from "../../system/store/member_process.ts";
import { checkStop, systemTest } from "../../system/tools.ts";

const MERGE = "application/merge-patch+json";
const metadata = { namespace: "default", name: "train" };
const schedulingPolicy = { gang: { minCount: 2 } };
const scheduled = {
  status: "True",
  reason: "Scheduled",
  message: "",
  lastTransitionTime: "2026-01-02T03:04:05Z",
};

async function withRelease<T>(way: StartWay, dataDir: string, use: (client: Client) => Promise<T>) {
  const place = ["--data-dir", dataDir, "--port", String(freePort())];
  const cluster = await startBalsa(["up", ...place, ...HOLLOW], [], way);
  const client = await clientOf({ kubeconfig: join(dataDir, "kubeconfig") });
  try {
    return await use(client);
  } finally {
    client.close();
    await checkStop(cluster);
  }
}

async function storeObjects(client: Client): Promise<readonly KubeObject[]> {
  const podGroupTemplates = [{ name: "workers", schedulingPolicy, disruptionMode: "Pod" }];
  const workload = await client.create(rows.workloadsV1alpha2, {
    metadata,
    spec: { podGroupTemplates },
  });
  const podGroupTemplateRef = {
    workload: { workloadName: "train", podGroupTemplateName: "workers" },
  };
  const spec = { schedulingPolicy, podGroupTemplateRef, disruptionMode: "Pod" };
  await client.create(rows.podGroupsV1alpha2, { metadata, spec });
  const body = { status: { conditions: [{ type: "PodGroupScheduled", ...scheduled }] } };
  const target = { ...metadata, subresource: "status" };
  return [workload, await client.patch(rows.podGroupsV1alpha2, target, { type: MERGE, body })];
}

const contentOf = ({ apiVersion, metadata: { uid }, spec, status }: KubeObject) => ({
  apiVersion,
  uid,
  spec,
  status,
});

systemTest(
  "PodGroups and Workloads of 0.2.0 are served as v1alpha2 and as v1beta1",
  [],
  () =>
    withDirectory(async (directory) => {
      const dataDir = join(directory, "data");
      const [workload, group] = await withRelease(
        await startWayOf("0.2.0", directory),
        dataDir,
        storeObjects,
      );
      await withRelease(BALSA, dataDir, async (client) => {
        assert.deepEqual(
          contentOf(await client.get(rows.workloadsV1alpha2, metadata)),
          contentOf(workload),
        );
        assert.deepEqual(
          contentOf(await client.get(rows.podGroupsV1alpha2, metadata)),
          contentOf(group),
        );
        const disruptionMode = { single: {} };
        const { items } = await client.list(rows.podGroups);
        const workloadRef = { workloadName: "train", templateName: "workers" };
        assert.deepEqual(items.map(contentOf), [{
          apiVersion: "scheduling.k8s.io/v1beta1",
          uid: group.metadata.uid,
          spec: { schedulingPolicy, workloadRef, disruptionMode },
          status: { conditions: [{ type: "PodGroupInitiallyScheduled", ...scheduled }] },
        }]);
        const { spec } = await client.get<KubeObject>(rows.workloads, metadata);
        assert.deepEqual(spec.podGroupTemplates[0].disruptionMode, disruptionMode);
        for (const [minCount, row] of [[3, rows.podGroupsV1alpha2], [4, rows.podGroups]] as const) {
          const body = { spec: { schedulingPolicy: { gang: { minCount } } } };
          await client.patch(row, metadata, { type: MERGE, body });
          const changed = await client.get<KubeObject>(rows.podGroupsV1alpha2, metadata);
          assert.deepEqual(changed.spec, { ...group.spec, ...body.spec });
        }
      });
    }),
);

async function storeNewObjects(client: Client): Promise<void> {
  const disruptionMode = { all: {} };
  await client.create(rows.workloads, {
    metadata,
    spec: { podGroupTemplates: [{ name: "workers", schedulingPolicy, disruptionMode }] },
  });
  const workloadRef = { workloadName: "train", templateName: "workers" };
  const spec = { schedulingPolicy, workloadRef, disruptionMode };
  await client.create(rows.podGroups, { metadata, spec });
  await client.create(rows.podGroupsV1alpha2, {
    metadata: { ...metadata, name: "older" },
    spec: { schedulingPolicy, disruptionMode: "Pod" },
  });
}

/** Needs the controllers and the scheduler. */
async function runGang(client: Client): Promise<void> {
  const labels = { app: "train" };
  const pod = {
    containers: [{ name: "c", image: "i" }],
    schedulingGroup: { podGroupName: "train" },
  };
  const template = { metadata: { labels }, spec: pod };
  await client.create(rows.deployments, {
    metadata,
    spec: { replicas: 2, selector: { matchLabels: labels }, template },
  });
  await until(async () => {
    const { status } = await client.get<KubeObject>(rows.deployments, metadata);
    const group = await client.get<KubeObject>(rows.podGroupsV1alpha2, metadata);
    return status?.readyReplicas === 2 && group.status?.conditions?.[0].status === "True";
  }, 100);
}

systemTest(
  "0.2.0 runs the PodGroups and Workloads that this release has stored, after the way back",
  [],
  () =>
    withDirectory(async (directory) => {
      const dataDir = join(directory, "data");
      const read = (client: Client, group: Resource, workload: Resource) =>
        Promise.all([group, workload].map(async (row) =>
          (await client.list<KubeObject>(row)).items.map((
            { apiVersion, spec },
          ) => [apiVersion, spec])
        ));
      const [older, newer] = await withRelease(BALSA, dataDir, async (client) => {
        await storeNewObjects(client);
        const { code, stderr } = await balsa(
          "storage-version",
          "1",
          "--data-dir",
          dataDir,
          TIMEOUT,
        );
        assert.equal(code, 0, stderr);
        return [
          await read(client, rows.podGroupsV1alpha2, rows.workloadsV1alpha2),
          await read(client, rows.podGroups, rows.workloads),
        ];
      });
      await withRelease(await startWayOf("0.2.0", directory), dataDir, async (client) => {
        assert.deepEqual(await read(client, rows.podGroupsV1alpha2, rows.workloadsV1alpha2), older);
        await runGang(client);
      });
      await withRelease(BALSA, dataDir, async (client) => {
        assert.deepEqual(await read(client, rows.podGroups, rows.workloads), newer);
      });
    }),
);
