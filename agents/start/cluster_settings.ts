/** Applies the settings of a cluster's data to a start, and records those that it lacks. */
import { namespaces } from "../api/resources.ts";
import { writeAtStart } from "../client/write_at_start.ts";
import { messageOf } from "../machine/log.ts";
import { StartupError } from "../machine/startup_error.ts";
import type { ClusterConfig, Starting } from "./cluster.ts";
import type { RunningPlane } from "./control_plane.ts";
import type { Datastore } from "./datastore/datastore.ts";
import {
  differingFlags,
  planSettings,
  withoutReplaced,
  withPodRange,
} from "./datastore/plan_settings.ts";
import { readStoredCluster, type StoredCluster } from "./datastore/stored_cluster.ts";

const SYSTEM = { name: "kube-system" };

export interface SettledStart extends Starting {
  /** The cluster before this start; null = it is new. */
  readonly stored: StoredCluster | null;
  /** True if other servers can join. */
  readonly isServer: boolean;
}

/**
 * @param isServer true if other servers can join
 * Errors: rejects with StartupError if the flags contradict the stored cluster.
 */
export async function takeSettings(
  starting: Starting,
  { store }: Datastore,
  isServer: boolean,
): Promise<SettledStart> {
  const found = await readStoredCluster(store);
  const given = starting.config.givenFlags;
  const stored = isServer || found === null ? found : withoutReplaced(found, given);
  const givenFlags = isServer && stored === null ? withPodRange(given) : given;
  const { values } = planSettings(stored, givenFlags);
  const { cloudProvider, clusterCidr, loadBalancerAddresses, ...ofApi } = values;
  const config: ClusterConfig = {
    ...starting.config,
    givenFlags,
    clusterCidr,
    cloud: { cloudProvider, loadBalancerAddresses },
    settings: { ...starting.config.settings, ...ofApi },
  };
  return { ...starting, config, stored, isServer };
}

/** Errors: rejects with StartupError if the cluster has other settings than this start. */
export async function recordSettings(
  { config: { givenFlags }, isServer, log, parts, stored }: SettledStart,
  plane: RunningPlane,
): Promise<void> {
  const client = plane.clientOf("control-plane");
  // An encrypted namespace could not be read before the API server ran.
  const { annotations = {} } = (await client.get(namespaces, SYSTEM)).metadata;
  const before: StoredCluster = stored ?? { uid: undefined, serviceRanges: new Map(), annotations };
  const now = { ...before, annotations };
  const binding = isServer ? now : withoutReplaced(now, givenFlags);
  const { records, values } = planSettings(binding, givenFlags);
  const differing = differingFlags(values, planSettings(stored, givenFlags).values);
  if (differing.length > 0) {
    throw new StartupError(
      `this server did not get the cluster's ${differing.join(" and ")} from the store`,
      "set that flag as on the other servers, if --encryption-provider-config covers namespaces",
    );
  }
  if (Object.entries(records).every(([key, text]) => annotations[key] === text)) return;
  const action = "record the cluster's settings";
  const body = { metadata: { annotations: records } };
  const write = () =>
    client.patch(namespaces, SYSTEM, { type: "application/merge-patch+json", body });
  await writeAtStart(plane, action, write).then(
    (stop) => parts.push({ name: "settings", stop }),
    (error) => log("warn", `failed to ${action}`, { reason: messageOf(error) }),
  );
}
