/** The controllers of a cloud: one for each part that its provider has. */
import type { Controller } from "../../runtime/controller.ts";
import { cloudNodeController } from "./plan_cloud_node.ts";
import { loadBalancerController } from "./plan_load_balancer.ts";
import { routeController } from "./plan_routes.ts";
import { volumeZoneController } from "./plan_volume_zone.ts";
import type { CloudProvider } from "./provider.ts";

/** @param clusterCidrs ranges of pod addresses that get routes */
export function cloudControllers(
  { instances, balancers, routes, volumes }: CloudProvider,
  clusterCidrs: readonly string[],
): readonly Controller[] {
  return [
    ...(instances ? [cloudNodeController(instances)] : []),
    ...(balancers ? [loadBalancerController(balancers)] : []),
    ...(routes ? [routeController(routes, clusterCidrs)] : []),
    ...(volumes ? [volumeZoneController(volumes)] : []),
  ];
}
