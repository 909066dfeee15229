/**
 * A cluster in this process and in virtual time: the API server, the controllers and the scheduler
 * that clusters run, and nodes without machines.
 */
import { pods } from "../../../api/resources.ts";
import type { Client } from "../../../client/client.ts";
import { Informer } from "../../../client/informer.ts";
import type { ManualClock } from "../../../machine/manual_clock.ts";
import { runControllerManager } from "../../../controller_manager/run.ts";
import { runKubeScheduler } from "../../../kube_scheduler/run.ts";
import { provideLocalPath } from "../../../controller_manager/storage/local_path_class.ts";
import type { ProfileConfig, Scheduler } from "../../../../scheduler/mod.ts";
import { openApi } from "./api_in_memory.ts";
import { NO_KUBELETS } from "./no_kubelets.ts";
import { BY_NODE, SimulatedNodes } from "./simulated_nodes.ts";
import { Warnings } from "./warnings.ts";

export interface SimulatedCluster {
  readonly client: Client;
  readonly scheduler: Scheduler;
  readonly nodes: SimulatedNodes;
  /** All pods. */
  readonly pods: Informer;
  readonly warnings: Warnings;
  stop(): Promise<void>;
}

/** Maximum time until the components have synced. */
const SYNC_MILLIS = 1_000;
/** Interval of the store's compaction. */
const COMPACT_MILLIS = 5 * 60_000;
/** Nothing reads the logs of terminated pods, and each pod costs time while it exists. */
const MAX_ENDED_PODS = 500;
/** Interval at which the disruption of zones is evaluated; nodes rarely fail. */
const POLL_MILLIS = 60_000;
/** Controllers that don't affect where pods run. */
const WITHOUT = [
  ...["endpoint-controller", "endpoint-slice-controller", "endpoint-slice-mirroring-controller"],
  ...["service-account-controller", "ttl-controller"],
];

/** @param profile the scheduler's profile */
export async function startCluster(
  clock: ManualClock,
  { profile, seed }: { readonly profile: ProfileConfig; readonly seed: number },
): Promise<SimulatedCluster> {
  const api = await openApi(clock, {
    seed,
    kubelets: {
      ...NO_KUBELETS,
      resourceMetrics: (name) => Promise.resolve(nodes.resourceMetrics(name)),
    },
    // Service accounts that manifests refer to exist in the real cluster.
    disabledAdmission: ["ServiceAccount"],
  });
  const warnings = new Warnings();
  const port = warnings.behind(api.server.port);
  const clientOf = (name: string) => api.client(name, port);
  const bound = new Informer({
    client: clientOf("kubelet"),
    clock,
    resource: pods,
    indexes: { [BY_NODE]: (pod) => [pod.spec.nodeName ?? ""] },
  });
  const nodes = new SimulatedNodes({ client: clientOf("kubelet"), clock, pods: bound });
  bound.start();
  const manager = runControllerManager({
    client: clientOf("kube-controller-manager"),
    clock,
    config: {
      disabled: WITHOUT,
      timeZone: "UTC",
      endedPodLimit: MAX_ENDED_PODS,
      nodeLifecycle: { pollMillis: POLL_MILLIS },
    },
  });
  const starting = runKubeScheduler({
    client: clientOf("kube-scheduler"),
    clock,
    config: { profiles: [profile] },
  });
  const stopCompacting = clock.every(COMPACT_MILLIS, () => {
    void api.store.compact(api.store.revision);
  });
  await clock.advance(SYNC_MILLIS);
  const scheduler = await starting;
  await manager.ready;
  const client = clientOf("user");
  await provideLocalPath(client);
  return {
    client,
    scheduler: scheduler.scheduler,
    nodes,
    pods: bound,
    warnings,
    async stop() {
      stopCompacting();
      bound.stop();
      await Promise.all([scheduler.stop(), manager.stop()]);
      await api.close();
    },
  };
}
