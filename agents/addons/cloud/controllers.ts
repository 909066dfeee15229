/** The controllers of a cloud: one for each part that its provider has. */
import type { Controller } from "../../runtime/controller.ts";
import { cloudNodeController } from "./plan_cloud_node.ts";
import { loadBalancerController } from "./plan_load_balancer.ts";
import type { CloudProvider } from "./provider.ts";

export function cloudControllers({ instances, balancers }: CloudProvider): readonly Controller[] {
  return [
    ...(instances ? [cloudNodeController(instances)] : []),
    ...(balancers ? [loadBalancerController(balancers)] : []),
  ];
}
