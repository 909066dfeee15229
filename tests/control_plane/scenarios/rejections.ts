/** Scenarios in which one write of a controller is rejected, and its other work has to continue. */
import { isConditionTrue } from "../../../agents/api/conditions.ts";
import { configMaps, jobs, namespaces, pods } from "../../../agents/api/resources.ts";
import type { SimRandom } from "../../sim/world/random.ts";
import { formatObstacle, type Obstacle } from "./obstacles.ts";
import { deleteNamespace, deploy } from "./ordinary.ts";
import { rejectionOf, type Task, type Tenant } from "./tenant.ts";

/** The status of a namespace covers all kinds, so it waits for a conversion webhook's timeout. */
const LIST_SECONDS = 30;
const REJECTED = /exceeded quota|denied request|failed calling webhook/;

export function jobDeadline(random: SimRandom): Task[] {
  const by = random.pick(["quota", "policy", "webhook"] as const);
  // Retries are then more than ten seconds apart.
  const activeDeadlineSeconds = 22 + random.nextInt(6);
  return [imposition({ by, operation: "CREATE", resource: pods }), {
    label: "a Job without pods fails at its deadline",
    run: (tenant) =>
      tenant.create(jobs, {
        metadata: { name: "late" },
        spec: { activeDeadlineSeconds, ...jobSpec(tenant) },
      }),
    isDone: async (tenant) =>
      isConditionTrue((await tenant.find(jobs, "late"))?.status?.conditions, "Failed"),
    waitsSeconds: activeDeadlineSeconds,
  }];
}

export function protectedObject(random: SimRandom): Task[] {
  const by = random.pick(["policy", "webhook"] as const);
  const hasFailed = async (tenant: Tenant) => {
    const { conditions } = (await tenant.find(namespaces, tenant.namespace))?.status ?? {};
    return isConditionTrue(conditions, "NamespaceDeletionContentFailure");
  };
  return [
    deploy((tenant) => tenant.create(configMaps, { metadata: { name: "probe" } })),
    imposition({ by, operation: "DELETE", resource: configMaps }),
    deleteNamespace,
    { label: "the namespace reports the rejection", isDone: hasFailed, waitsSeconds: LIST_SECONDS },
  ];
}

export function imposition(obstacle: Obstacle): Task {
  return {
    label: formatObstacle(obstacle),
    run: (tenant) => tenant.impose(obstacle),
    isDone: (tenant) => isInForce(tenant, obstacle),
  };
}

/** Checks by a dry run: the creation of a pod or a Job, or the deletion of the object `probe`. */
export async function isInForce(
  tenant: Tenant,
  { operation, resource }: Obstacle,
): Promise<boolean> {
  const { client, podSpec } = tenant.site;
  const metadata = tenant.placeOf(resource, "probe");
  const spec = resource === jobs ? jobSpec(tenant) : podSpec;
  const request = operation === "DELETE"
    ? client.delete(resource, metadata, { dryRun: ["All"] })
    : client.create(resource, { metadata, spec }, { dryRun: true });
  return REJECTED.test(await rejectionOf(request));
}

function jobSpec({ site }: Tenant): object {
  return { template: { spec: { ...site.podSpec, restartPolicy: "Never" } } };
}
