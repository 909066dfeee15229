/** The controllers of the cloud that flags name. */
import { bareMetal } from "../addons/cloud/bare_metal.ts";
import { cloudControllers } from "../addons/cloud/controllers.ts";
import { addressLeaseController } from "../addons/cloud/plan_address_leases.ts";
import { unservedServiceController } from "../addons/cloud/plan_unserved_service.ts";
import type { CloudFlags } from "../flags/cloud_flags.ts";
import type { Controller } from "../runtime/controller.ts";

/** @param clusterCidrs ranges of pod addresses */
export function cloudOf(
  { cloudProvider, loadBalancerAddresses }: CloudFlags,
  clusterCidrs: readonly string[],
): readonly Controller[] {
  if (cloudProvider === "none") return [unservedServiceController];
  if (cloudProvider === "external") return [];
  return [
    ...cloudControllers(bareMetal(loadBalancerAddresses), clusterCidrs),
    ...(loadBalancerAddresses.length > 0 ? [addressLeaseController(loadBalancerAddresses)] : []),
  ];
}
