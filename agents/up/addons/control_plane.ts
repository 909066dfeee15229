/** The add-ons of the control plane: components, one row each, and controllers. */
import { join } from "node:path";
import { bareMetal } from "../../addons/cloud/bare_metal.ts";
import { cloudControllers } from "../../addons/cloud/controllers.ts";
import { addressLeaseController } from "../../addons/cloud/plan_address_leases.ts";
import { unservedServiceController } from "../../addons/cloud/plan_unserved_service.ts";
import { runManifests } from "../../addons/manifests/run_manifests.ts";
import type { Client } from "../../client/client.ts";
import type { CloudFlags } from "../../flags/cloud_flags.ts";
import { systemClock } from "../../machine/clock.ts";
import type { Controller } from "../../runtime/controller.ts";
import type { OperationContext } from "../progress.ts";

export { runHelmCharts } from "../../addons/helm/run_charts.ts";

/** Rows as in `../components.ts`. */
export const ADDONS = [
  {
    name: "state metrics",
    user: "state-metrics",
    isWanted: (config: { readonly stateMetrics: boolean }) => config.stateMetrics,
    async start({ clientOf }: { readonly clientOf: (component: string) => Client }) {
      const module = await import("../../addons/state_metrics/run.ts");
      const ports = { client: clientOf("state-metrics"), clock: systemClock };
      return { detail: "kube_… at /metrics", ...await module.runStateMetrics(ports) };
    },
  },
];

/** The controllers of each value of `--cloud-provider`. */
const CLOUDS: Record<CloudFlags["cloudProvider"], (flags: CloudFlags) => readonly Controller[]> = {
  "none": () => [unservedServiceController],
  "external": () => [],
  "bare-metal": ({ loadBalancerAddresses: pool }) => [
    ...cloudControllers(bareMetal(pool)),
    ...(pool.length > 0 ? [addressLeaseController(pool)] : []),
  ],
};

/** The controller manager runs them with its own. */
export function addonControllers(flags: CloudFlags): readonly Controller[] {
  return CLOUDS[flags.cloudProvider](flags);
}

/**
 * Applies the files of `DATA-DIR/manifests`. Every server has its own.
 * @returns stops it
 */
export async function startManifests(
  dataDir: string,
  { clientOf, log, name }: OperationContext,
): Promise<() => Promise<void>> {
  const directory = join(dataDir, "manifests");
  await Deno.mkdir(directory, { recursive: true, mode: 0o700 });
  const client = clientOf("manifests");
  return runManifests(directory, { client, clock: systemClock, log, server: name ?? "" });
}
