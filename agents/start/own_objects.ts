/** The parts that maintain a server's own objects, once its control plane runs. */
import { writeAtStart } from "../client/write_at_start.ts";
import { startManifests } from "./addons/control_plane.ts";
import type { Starting } from "./cluster.ts";
import type { RunningPlane } from "./control_plane.ts";
import { labelControlPlane } from "./control_plane_label.ts";
import { removeLocalPrograms } from "./node/local_programs.ts";
import { renewGrants } from "./server/agent_rights.ts";
import { type ServerNode, showServer } from "./server_pods/run_server_pods.ts";

/** Removes the node that an earlier start had for its local programs. */
export async function removePrograms(
  { config, parts }: Starting,
  plane: RunningPlane,
): Promise<void> {
  const remove = () => removeLocalPrograms(config.dataDir, plane.clientOf("local-programs"));
  const stop = await writeAtStart(plane, "remove the node of local programs", remove);
  parts.push({ name: "programs", stop });
}

export async function renewPermissions(
  { log, parts }: Starting,
  plane: RunningPlane,
): Promise<void> {
  const renewal = "update the permissions of agents for this release";
  await writeAtStart(plane, renewal, () => renewGrants(plane.clientOf("control-plane"))).then(
    (stop) => parts.push({ name: "permissions", stop }),
    ({ message }: Error) => log("warn", `failed to ${renewal}`, { reason: message }),
  );
}

/**
 * Labels this machine's node as part of the control plane, and shows the components as pods.
 * @param podsOn the node of these pods; null = none
 */
export function showControlPlane(
  { config, log, parts }: Starting,
  { apiUrl: url, clientOf, clock }: RunningPlane,
  { name, podsOn }: { readonly name: string; readonly podsOn: ServerNode | null },
): void {
  const deps = { client: clientOf("control-plane"), clock, log };
  parts.push({ name: "label", stop: labelControlPlane(name, deps) });
  if (podsOn === null) return;
  parts.push({ name: "pods", stop: showServer({ ...config, url }, podsOn, deps) });
}

/**
 * Applies the manifests, and starts the command's operations.
 * @param serverName null = `balsa up`
 */
export async function startOperations(
  { config, log, logs, parts }: Starting,
  { clientOf }: RunningPlane,
  serverName: string | null,
): Promise<void> {
  const context = { name: serverName, clientOf, log };
  parts.push({ name: "manifests", stop: await startManifests(config.dataDir, context) });
  const logged = { ...context, log: logs.of("kube-apiserver", log) };
  for (const { name, start } of config.operations) parts.push({ name, stop: await start(logged) });
}
