/** Imposes and lifts lasting rejections of the components' writes in the people's namespaces. */
import {
  controllerRevisions,
  deployments,
  endpointSlices,
  jobs,
  persistentVolumeClaims,
  pods,
  replicaSets,
  services,
  statefulSets,
} from "../../../agents/api/resources.ts";
import { ApiError } from "../../../agents/api/status.ts";
import type { SimRandom } from "../../sim/world/random.ts";
import { formatObstacle, type Obstacle } from "../scenarios/obstacles.ts";
import { Tenant } from "../scenarios/tenant.ts";
import { NAMESPACES } from "./objects.ts";
import type { Stage } from "./tenants.ts";

const WRITES: readonly Omit<Obstacle, "by">[] = [
  ...[pods, pods, pods, replicaSets, controllerRevisions, persistentVolumeClaims, endpointSlices]
    .map((resource) => ({ operation: "CREATE", resource } as const)),
  ...[pods, replicaSets, endpointSlices]
    .map((resource) => ({ operation: "UPDATE", resource } as const)),
  ...[deployments, jobs, statefulSets]
    .map((resource) => ({ operation: "UPDATE", resource, subresource: "status" } as const)),
  ...[pods, replicaSets, services].map((resource) => ({ operation: "DELETE", resource } as const)),
];

export class Administrator {
  readonly #stage: Stage;
  readonly #tenants: readonly Tenant[];

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#tenants = NAMESPACES.map((namespace) => new Tenant(stage.site, namespace));
  }

  /** Replaces the obstacle of one namespace. */
  async act(random: SimRandom): Promise<void> {
    const { say, site } = this.#stage;
    const tenant = random.pick(this.#tenants);
    const write = random.pick(WRITES);
    const isQuota = write.operation === "CREATE" && random.chance(0.4);
    const by = isQuota ? "quota" : random.pick(["policy", "webhook"] as const);
    const obstacle: Obstacle = { ...write, by, service: site.deadService, exempt: "system:people" };
    say(`${tenant.namespace}: ${formatObstacle(obstacle)}`);
    await tenant.cleanUp();
    try {
      await tenant.impose(obstacle);
    } catch (error) {
      // A deleted namespace accepts no quota.
      if (!isQuota || !(error instanceof ApiError) || ![403, 404].includes(error.code)) throw error;
    }
  }

  async liftAll(): Promise<void> {
    for (const tenant of this.#tenants) await tenant.cleanUp();
  }
}
