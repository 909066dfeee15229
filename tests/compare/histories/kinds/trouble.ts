/** Histories with lasting rejections, with kinds that come and go, and with a steady flow. */
import type { Resource } from "../../../../agents/api/resource.ts";
import {
  cronJobs,
  daemonSets,
  jobs,
  pods,
  replicaSets,
  resourceQuotas,
  statefulSets,
} from "../../../../agents/api/resources.ts";
import { anyScenario } from "../../../control_plane/scenarios/all.ts";
import type { Obstacle } from "../../../control_plane/scenarios/obstacles.ts";
import { imposition, isInForce } from "../../../control_plane/scenarios/rejections.ts";
import {
  ignoreNotFound,
  rejectionOf,
  type Task,
  type Tenant,
} from "../../../control_plane/scenarios/tenant.ts";
import type { SimRandom } from "../../../sim/world/random.ts";
import { pause } from "../../../system/store/member_process.ts";
import type { Actor, History, Life, Step } from "../history.ts";
import { cronJobLife } from "./cron_job.ts";
import { daemonSetLife } from "./daemon_set.ts";
import { deploymentLife } from "./deployment.ts";
import { jobLife } from "./job.ts";
import { statefulSetLife } from "./stateful_set.ts";
import { template } from "./steps.ts";

const WORKLOADS: readonly Life[] = [
  deploymentLife,
  statefulSetLife,
  daemonSetLife,
  jobLife,
  cronJobLife,
];

export function scenarioLife(random: SimRandom): History {
  return { steps: anyScenario(random).map(stepOf) };
}

/** The history of a workload whose pods or Jobs are rejected for some of its steps. */
export function rejectedLife(random: SimRandom, namespace: string): History {
  const life = random.pick(WORKLOADS);
  const history = life(random, namespace);
  const by = random.pick(["quota", "policy", "webhook"] as const);
  const resource = life === cronJobLife ? jobs : pods;
  const obstacle: Obstacle = { by, operation: "CREATE", resource };
  const steps = history.steps.map(({ label, run }, at): Step => ({
    label,
    run: async (actor) => {
      await run(actor);
      if (!actor.isRejected || life !== daemonSetLife) return;
      // Until its next retry, upstream still counts a node without a pod that has become unsuitable.
      await actor.rest(0);
      await retry(actor, [daemonSets], String(at));
    },
  }));
  steps.splice(steps.length - random.nextInt(2), 0, lifting(obstacle));
  const task = imposition(obstacle);
  steps.splice(random.nextInt(3), 0, {
    label: task.label,
    run: (actor) => {
      actor.isRejected = true;
      return actor.perform(task);
    },
  });
  return { ...history, steps };
}

function lifting(obstacle: Obstacle): Step {
  const label = "the rejections end";
  return {
    label,
    run: async (actor) => {
      await actor.perform({
        label,
        run: (tenant) => tenant.lift(obstacle),
        isDone: async (tenant) => !await isInForce(tenant, obstacle),
      });
      actor.isRejected = false;
      const owners = obstacle.resource === jobs
        ? [cronJobs]
        : [replicaSets, statefulSets, daemonSets, jobs];
      await retry(actor, owners, "last");
    },
  };
}

/** The next retry can be minutes away in both clusters; a change of an annotation causes one now. */
async function retry(actor: Actor, resources: readonly Resource[], value: string): Promise<void> {
  const body = { metadata: { annotations: { retry: value } } };
  for (const resource of resources) {
    for (const { metadata } of actor.objects(resource.kind)) {
      await actor.tenant.patch(resource, metadata.name!, body).catch(ignoreNotFound);
    }
  }
}

/** One pod at a time passes through a quota without rest; then a burst fills the quota. */
export function flowLife(random: SimRandom): History {
  const limit = 10 + random.nextInt(6);
  const pauseMillis = 200 + random.nextInt(200);
  const create = (tenant: Tenant, name: string) =>
    tenant.create(pods, { metadata: { name }, spec: template("stuck").spec });
  const isFree = async (tenant: Tenant) =>
    (await tenant.find(resourceQuotas, "q"))?.status?.used?.pods === "0";
  const quota = { metadata: { name: "q" }, spec: { hard: { pods: `${limit}` } } };
  const tasks: Task[] = [{
    label: `a quota of ${limit} pods`,
    run: (tenant) => tenant.create(resourceQuotas, quota),
    isDone: isFree,
  }, {
    label: `a pod is created and deleted every ${pauseMillis} ms`,
    run: async (tenant) => {
      for (let count = 0; count < 2 * limit; count++) {
        await create(tenant, `p${count}`);
        await tenant.delete(pods, `p${count}`);
        await pause(pauseMillis);
      }
    },
    isDone: isFree,
  }, {
    label: "concurrent creates don't exceed the quota",
    run: async (tenant) => {
      const names = Array.from({ length: limit + 4 }, (_, at) => `burst${at}`);
      await Promise.all(names.map((name) => rejectionOf(create(tenant, name))));
      const count = await tenant.count(pods);
      if (count > limit) throw new Error(`${count} pods exceed the quota of ${limit}`);
      await tenant.site.client.deleteCollection(pods, { namespace: tenant.namespace });
    },
    isDone: isFree,
  }];
  return { steps: tasks.map(stepOf) };
}

function stepOf(task: Task): Step {
  return { label: task.label, run: (actor) => actor.perform(task) };
}
