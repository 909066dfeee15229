/** Tests of controllers whose writes stay rejected, and of quotas under a steady flow. */
import assert from "node:assert/strict";
import type { KubeObject } from "../../agents/api/meta.ts";
import type { Resource } from "../../agents/api/resource.ts";
import {
  controllerRevisions,
  cronJobs,
  deployments,
  events,
  jobs,
  nodes,
  pods,
  resourceQuotas,
  statefulSets,
} from "../../agents/api/resources.ts";
import { type Cluster, withCluster } from "./cluster.ts";

const namespace = "default";
const containers = [{ name: "main", image: "a" }];
const JOB = { template: { spec: { containers, restartPolicy: "Never" } } };
const workload = (replicas: number, spec: object = {}) => ({
  replicas,
  selector: { matchLabels: { app: "a" } },
  template: { metadata: { labels: { app: "a" } }, spec: { containers, ...spec } },
});

function toolsOf(cluster: Cluster) {
  const user = cluster.client("user");
  const pass = (seconds: number) => cluster.clock.advance(seconds * 1_000);
  const create = (resource: Resource, name: string, spec: object) =>
    user.create<KubeObject>(resource, { metadata: { namespace, name }, spec });
  return {
    ...{ cluster, user, pass, create },
    all: async (resource: Resource) =>
      (await user.list(resource, resource.namespaced ? { namespace } : {})).items,
    patch: (resource: Resource, name: string, body: object, subresource?: string) =>
      user.patch(resource, { ...resource.namespaced && { namespace }, name, subresource }, {
        type: "application/merge-patch+json",
        body,
      }),
    quota: (hard: object) => create(resourceQuotas, "q", { hard }).then(() => pass(1)),
    podsEver: () => new Set(cluster.writes.filter((key) => key.startsWith("pods/"))).size,
  };
}

function test(name: string, run: (tools: ReturnType<typeof toolsOf>) => Promise<void>) {
  Deno.test(name, () => withCluster((cluster) => run(toolsOf(cluster))));
}

test("a CronJob deletes the history that fills its quota", async ({ all, create, pass, patch, quota }) => {
  await quota({ "count/jobs.batch": "1" });
  await create(cronJobs, "c", {
    schedule: "* * * * *",
    jobTemplate: { spec: { ...JOB, completions: 0 } },
  });
  await pass(130);
  const [first] = await all(jobs);
  await patch(cronJobs, "c", { spec: { successfulJobsHistoryLimit: 0 } });
  await pass(1);
  assert(!(await all(jobs)).some(({ metadata }) => metadata.uid === first.metadata.uid));
});

test("a Job that can't create its pod fails at its deadline", async ({ all, create, pass, quota }) => {
  await quota({ pods: "0" });
  await create(jobs, "j", { ...JOB, activeDeadlineSeconds: 100 });
  await pass(101);
  assert.equal((await all(jobs))[0].status.conditions?.at(-1).reason, "DeadlineExceeded");
});

test("Jobs that wait for a quota retry once a minute", async ({ all, cluster, create, pass, patch, quota }) => {
  await quota({ pods: "0" });
  for (let at = 0; at < 20; at++) await create(jobs, `j${at}`, JOB);
  const before = cluster.calls();
  await pass(2);
  assert(cluster.calls() - before <= 20 * 10, `${cluster.calls() - before} calls`);
  await pass(378);
  await patch(resourceQuotas, "q", { spec: { hard: { pods: "20" } } });
  await pass(60);
  assert.equal((await all(pods)).length, 20);
});

test("a StatefulSet whose pods are rejected limits its revisions", async ({ all, create, pass, patch, quota }) => {
  await quota({ pods: "0" });
  await create(statefulSets, "s", { ...workload(1), revisionHistoryLimit: 2 });
  for (let at = 0; at < 15; at++) {
    await patch(statefulSets, "s", {
      spec: { template: { metadata: { annotations: { at: `${at}` } } } },
    });
    await pass(0.1);
  }
  assert.equal((await all(controllerRevisions)).length, 4);
});

test("an owner whose pods a taint evicts backs off, and recovers", async ({ all, create, pass, patch, podsEver }) => {
  const nodeName = (await all(nodes))[0].metadata.name!;
  await create(deployments, "d", workload(10, { nodeName }));
  await pass(5);
  await patch(nodes, nodeName, { spec: { taints: [{ key: "a", effect: "NoExecute" }] } });
  for (let second = 0; second < 60; second++) {
    await pass(1);
    assert(podsEver() <= 100, `${podsEver()} pods`);
  }
  assert((await all(events)).some(({ reason }) => reason === "BackOff"));
  await patch(nodes, nodeName, { spec: { taints: null } });
  await pass(40);
  assert.equal((await all(deployments))[0].status.readyReplicas, 10);
});

for (const resource of [deployments, statefulSets]) {
  test(`a ${resource.kind} backs off while the kubelet rejects its pods, until it is changed`, async ({ all, create, pass, patch }) => {
    const active = async () => (await all(pods)).filter(({ status }) => status.phase !== "Failed");
    await create(resource, "w", workload(1, { schedulerName: "none" }));
    let rejected = 0;
    for (let step = 0; step < 200; step++) {
      await pass(0.1);
      for (const { metadata } of await active()) {
        rejected++;
        await patch(pods, metadata.name!, {
          status: { phase: "Failed", reason: "SysctlForbidden" },
        }, "status");
      }
    }
    assert.equal(rejected, 8);
    await patch(resource, "w", {
      spec: { template: { metadata: { annotations: { fixed: "yes" } } } },
    });
    await pass(0.1);
    assert.equal((await active()).length, 1);
  });
}

test("pods that a user deletes are always replaced immediately", async ({ all, create, pass, podsEver, user }) => {
  await create(deployments, "d", workload(1, { schedulerName: "none" }));
  for (let count = 1; count <= 10; count++) {
    await pass(0.1);
    assert.equal(podsEver(), count);
    await user.delete(pods, { namespace, name: (await all(pods))[0].metadata.name! });
  }
});

test("a quota frees each deleted pod under a steady flow, and the charge of a failed create", async ({ all, create, pass, quota, user }) => {
  await quota({ pods: "2" });
  const spec = { containers, schedulerName: "none" };
  for (let at = 0; at < 100; at++) {
    await create(pods, `p${at}`, spec);
    await user.delete(pods, { namespace, name: `p${at}` });
    await pass(0.05);
  }
  await create(pods, "twice", spec);
  await assert.rejects(create(pods, "twice", spec), /already exists/);
  await pass(4.1);
  assert.equal((await all(resourceQuotas))[0].status.used.pods, "1");
});

test("pods/status can't add annotations that an update of the pod can't add", async ({ create, patch }) => {
  await create(pods, "p", { containers, nodeName: "elsewhere" });
  const annotate = (key: string) =>
    patch(pods, "p", { metadata: { annotations: { [key]: "unconfined" } } }, "status");
  await assert.rejects(
    annotate("container.apparmor.security.beta.kubernetes.io/main"),
    /may not add AppArmor/,
  );
  await assert.rejects(annotate("kubernetes.io/config.mirror"), /may not add mirror/);
  await assert.rejects(annotate("controller.kubernetes.io/pod-deletion-cost"), /32bit integer/);
  await annotate("other");
});
