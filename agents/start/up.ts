/** `balsa up`: the control plane and the nodes of one machine, in one process. */
import type { LocalProgram } from "../api/kinds/pod/local_programs.ts";
import { systemClock } from "../machine/clock.ts";
import { ForkProcess } from "./addons/fork_process.ts";
import {
  removePrograms,
  renewPermissions,
  showControlPlane,
  startOperations,
} from "./own_objects.ts";
import { KWOK_CHECK } from "../hollow/kwok_objects.ts";
import { writeAccess } from "./admin_access.ts";
import { browserLines } from "./browser_lines.ts";
import { type ClusterConfig, prepare, runCluster, type Starting } from "./cluster.ts";
import { recordSettings, takeSettings } from "./cluster_settings.ts";
import {
  type Leadership,
  removeEarlierEndpoints,
  type RunningPlane,
  startApiServer,
  startComponents,
  startStore,
} from "./control_plane.ts";
import { refuseLostStore } from "./datastore/store_presence.ts";
import { checkAddress } from "./listen_address.ts";
import { connectRuntime } from "./node/container_runtime.ts";
import { checkLocalPrograms, startLocalPrograms } from "./node/local_programs.ts";
import { keepNodeName, keptNodeName } from "./node/node_name.ts";
import { type NodesConfig, type RunningNodes, startNodes } from "./node/nodes.ts";
import { CONTAINERS_REMAIN, type RunningCluster } from "./parts.ts";
import { runUnlessHeld } from "./server/yielding.ts";

export interface UpConfig extends ClusterConfig {
  readonly nodes: NodesConfig;
  /** Containers that run as programs of this machine. */
  readonly localPrograms: readonly LocalProgram[];
}

/** The only server runs each component, unless another process holds its Lease. */
const UNLESS_HELD: Leadership = {
  run: (lease, start) => runUnlessHeld({ ...lease, clock: systemClock }, start),
  describe: (detail) => detail ?? "paused while another process holds its Lease",
};

/** Errors: rejects with StartupError after stopping the parts that were started. */
export async function bringUp(
  config: UpConfig,
  print: (line: string) => void,
): Promise<RunningCluster> {
  const { dataDir } = config;
  await checkMachine(config);
  const localPrograms = await checkLocalPrograms(config.localPrograms);
  const objectCheck = config.nodes.hollow.replacesKwok ? KWOK_CHECK : undefined;
  const security = { ...config.security, localPrograms, objectCheck };
  const prepared = await prepare({ ...config, security });
  if (config.datastoreEndpoint.length === 0) {
    await refuseLostStore(dataDir, { canJoin: false, isServer: false });
  }
  const nodeName = await keptNodeName(config.nodes);
  const name = nodeName ?? Deno.hostname().toLowerCase();
  return await runCluster(prepared, print, async (opening) => {
    const datastore = await startStore(opening);
    const starting = await takeSettings(opening, datastore, false);
    // The API server passes requests to the forks, which then connect to it.
    const forks: ForkProcess = new ForkProcess(() => plane.access());
    const plane = await startApiServer(starting, datastore, (request) => forks.handle(request));
    starting.parts.push({ name: "forks", stop: () => forks.stop() });
    await recordSettings(starting, plane);
    await startComponents(starting, plane, UNLESS_HELD);
    const commands = await writeAccess(starting, plane);
    const { first, hasContainers } = await startOwnNodes(starting, plane, {
      ...config.nodes,
      nodeName,
      cloudProvider: starting.config.cloud.cloudProvider,
    });
    // As in `server/server.ts`, but with programs, and with a node for the control plane's pods.
    await removeEarlierEndpoints(plane);
    await startPrograms(starting, plane, localPrograms);
    if (hasContainers) await keepNodeName(dataDir, name);
    await renewPermissions(starting, plane);
    const podsOn = first === null ? null : { name: first, isOwn: true };
    showControlPlane(starting, plane, { name, podsOn });
    await startOperations(starting, plane, null);
    const links = browserLines(`${plane.apiUrl}/ui/#code=${plane.api.createSignInCode()}`);
    return { commands, links, remains: hasContainers ? CONTAINERS_REMAIN : undefined };
  });
}

/** Errors: rejects with StartupError if the port is in use, or the named runtime does not respond. */
async function checkMachine({ etcdPort, nodes: { cri } }: UpConfig): Promise<void> {
  if (etcdPort !== null) {
    checkAddress({ address: "127.0.0.1", port: etcdPort }, { port: "--etcd-port" });
  }
  if (cri.kind === "socket") (await connectRuntime(cri.path, "")).runtime.close();
}

async function startOwnNodes(
  { parts, progress }: Starting,
  plane: RunningPlane,
  config: NodesConfig,
): Promise<RunningNodes> {
  const { value } = await progress.step("nodes", async () => {
    const nodes = await startNodes(config, plane);
    parts.push({ name: "nodes", stop: () => nodes.stop() });
    return { value: nodes, detail: nodes.detail };
  });
  return value;
}

async function startPrograms(
  starting: Starting,
  plane: RunningPlane,
  programs: readonly LocalProgram[],
): Promise<void> {
  if (programs.length === 0) return await removePrograms(starting, plane);
  const { config, parts, progress } = starting;
  const start = () => startLocalPrograms(programs, config.dataDir, plane);
  parts.push({ name: "programs", stop: (await progress.step("programs", start)).value });
}
