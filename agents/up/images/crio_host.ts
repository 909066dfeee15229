/** Finds the process of a running CRI-O, which reloads its registries only on a signal. */
import { join } from "node:path";
import { readCrioConfig } from "../../kubelet/cri/crio_config.ts";
import { namesIn } from "../../kubelet/volumes/remove_tree.ts";
import { StartupError } from "../../machine/startup_error.ts";
import type { CrioHost } from "./crio_registries.ts";

export const CONTAINERS_DIRECTORY = "/etc/containers";

/** Errors: rejects with StartupError. */
export async function findCrioHost(socketPath: string): Promise<CrioHost> {
  const { globalAuthFile, listen } = await readCrioConfig(socketPath);
  for (const pid of await namesIn("/proc")) {
    if (await read(pid, "comm") !== "crio\n" || !await listensAt(pid, listen)) continue;
    // Source: containers-auth.json(5).
    const session = /(?:^|\0)XDG_RUNTIME_DIR=([^\0]+)/.exec(await read(pid, "environ"))?.[1];
    const logins = session === undefined ? "/run/containers/0" : join(session, "containers");
    return {
      directory: CONTAINERS_DIRECTORY,
      authFile: globalAuthFile === "" ? join(logins, "auth.json") : null,
      reload: () => Deno.kill(Number(pid), "SIGHUP"),
    };
  }
  throw new StartupError(
    `--private-registry must reload CRI-O, but no process crio listens at ${listen}`,
    `run this as root on CRI-O's machine, or configure the registries in ${CONTAINERS_DIRECTORY}`,
  );
}

async function listensAt(pid: string, path: string): Promise<boolean> {
  const sockets = (await read(pid, "net/unix")).split("\n")
    .filter((line) => line.endsWith(` ${path}`))
    .map((line) => `socket:[${line.split(/ +/)[6]}]`);
  for (const name of await namesIn(`/proc/${pid}/fd`).catch(() => [])) {
    const target = await Deno.readLink(`/proc/${pid}/fd/${name}`).catch(() => "");
    if (sockets.includes(target)) return true;
  }
  return false;
}

function read(pid: string, name: string): Promise<string> {
  return Deno.readTextFile(`/proc/${pid}/${name}`).catch(() => "");
}
