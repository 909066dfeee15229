/** Finds the process of a running CRI-O, which reloads its registries only on a signal. */
import { join } from "node:path";
import { readCrioConfig } from "../../cri/crio_config.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import type { CrioHost } from "./crio_registries.ts";
import { findListener, readProcess } from "./runtime_process.ts";

export const CONTAINERS_DIRECTORY = "/etc/containers";

/** Errors: rejects with StartupError. */
export async function findCrioHost(socketPath: string): Promise<CrioHost> {
  const { globalAuthFile, listen } = await readCrioConfig(socketPath);
  const pid = await findListener("crio", listen);
  if (pid === null) {
    throw new StartupError(
      `--private-registry must reload CRI-O, but no process crio listens at ${listen}`,
      `run this as root on CRI-O's machine, or configure the registries in ${CONTAINERS_DIRECTORY}`,
    );
  }
  // Source: containers-auth.json(5).
  const session = /(?:^|\0)XDG_RUNTIME_DIR=([^\0]+)/.exec(await readProcess(pid, "environ"))?.[1];
  const logins = session === undefined ? "/run/containers/0" : join(session, "containers");
  return {
    directory: CONTAINERS_DIRECTORY,
    authFile: globalAuthFile === "" ? join(logins, "auth.json") : null,
    reload: () => Deno.kill(Number(pid), "SIGHUP"),
  };
}
