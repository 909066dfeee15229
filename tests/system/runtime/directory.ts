/** The directory of a test's own container runtime, its network, and their removal. */
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { removeDirectories } from "../../../agents/kubelet/cgroups/cgroup_directories.ts";
import { findHierarchy } from "../../../agents/kubelet/cgroups/hierarchy.ts";

/** Resolves with its output. Errors: rejects with its error output. */
export async function run(command: string, args: readonly string[]): Promise<string> {
  const output = await new Deno.Command(command, { args: [...args] }).output();
  if (!output.success) throw new Error(new TextDecoder().decode(output.stderr).trim());
  return new TextDecoder().decode(output.stdout);
}

/** The bridge of a runtime in a network namespace of its own. */
const BRIDGE = "test-pods";
const NETWORK_FILE = "cni/10-net.conflist";

/**
 * Adds the bridge of one more runtime in this machine's network namespace. The name of the bridge
 * reserves its subnet: without that, pods of runtimes that run at the same time would have the same
 * addresses.
 * @returns the number in the bridge's name, which is the third of the subnet's, too
 */
async function addBridge(): Promise<number> {
  for (let number = 1; number < 256; number++) {
    const args = ["link", "add", `${BRIDGE}${number}`, "type", "bridge"];
    const { stderr, success } = await new Deno.Command("/sbin/ip", { args }).output();
    if (success) return number;
    const message = new TextDecoder().decode(stderr);
    if (!message.includes("File exists")) throw new Error(`ip ${args.join(" ")}: ${message}`);
  }
  throw new Error(`all bridges ${BRIDGE}1 to ${BRIDGE}255 exist; delete those of crashed tests`);
}

/** @returns the bridge in a runtime's network configuration; null if there is none */
export async function bridgeOf(directory: string): Promise<string | null> {
  const text = await Deno.readTextFile(join(directory, NETWORK_FILE)).catch(() => null);
  return text === null ? null : JSON.parse(text).plugins[0].bridge;
}

/**
 * Configures a network for pods.
 * @param isInside the runtime runs in a network namespace of its own, to which its pods get a
 *   default route
 */
export async function writeNetwork(directory: string, isInside: boolean): Promise<void> {
  const number = isInside ? 0 : await addBridge();
  const network = {
    cniVersion: "0.4.0",
    // A starting CRI-O disconnects all pods of its network that it does not know.
    name: basename(directory),
    plugins: [{
      type: "bridge",
      bridge: isInside ? BRIDGE : `${BRIDGE}${number}`,
      isGateway: true,
      ipam: {
        type: "host-local",
        dataDir: join(directory, "ipam"),
        ranges: [[{ subnet: `10.211.${number}.0/24` }]],
        routes: isInside ? [{ dst: "0.0.0.0/0" }] : [],
      },
    }],
  };
  await Deno.writeTextFile(join(directory, NETWORK_FILE), JSON.stringify(network));
}

/** Omits the mounts of this machine's own kubelet: the runner hides them, but Linux lists them. */
export async function visibleMountsBelow(directory: string): Promise<string[]> {
  return (await mountsBelow(directory)).filter((path) => existsSync(path));
}

/** Paths of all mounts below a directory. */
export async function mountsBelow(directory: string): Promise<string[]> {
  return (await Deno.readTextFile("/proc/mounts")).split("\n")
    .map((line) => line.split(" ")[1] ?? "").filter((path) => path.startsWith(`${directory}/`));
}

/** Unmounts everything below a directory, such as the volumes of a stopped node's pods. */
export async function unmountBelow(directory: string): Promise<void> {
  for (const path of (await mountsBelow(directory)).reverse()) {
    await run("umount", ["-l", path]).catch(() => {});
  }
}

/** Processes that supervise containers, other than the runtime itself and the kubelet. */
export async function watchersOf(
  directory: string,
): Promise<{ readonly pid: number; readonly line: string }[]> {
  const pids = (await Array.fromAsync(Deno.readDir("/proc"), ({ name }) => Number(name)))
    .filter(Number.isInteger);
  const all = await Promise.all(pids.map(async (pid) => {
    const words = await Deno.readTextFile(`/proc/${pid}/cmdline`).catch(() => "");
    return { pid, line: words.replaceAll("\0", " ").trim() };
  }));
  const others = / --(?:config|cri|container-runtime-endpoint) /;
  return all.filter(({ line }) => line.includes(directory) && !others.test(line));
}

/** Ends a process, if it has not ended by itself. */
export async function endProcess(child: Deno.ChildProcess, signal: Deno.Signal): Promise<void> {
  try {
    child.kill(signal);
  } catch {
    // It has.
  }
  await child.status;
}

/** Removes the directory with its mounts and processes, and its network. */
export async function removeDirectory(directory: string): Promise<void> {
  for (const { pid } of await watchersOf(directory)) {
    await run("/bin/kill", ["-9", String(pid)]).catch(() => {});
  }
  await unmountBelow(directory);
  await unmountPodVolumes(directory);
  const bridge = await bridgeOf(directory);
  if (bridge !== null) await run("/sbin/ip", ["link", "delete", bridge]).catch(() => {});
  await Deno.remove(directory, { recursive: true }).catch(() => {});
}

/** Unmounts the volumes of the pods in a runtime's log, which a stopped kubelet leaves mounted. */
async function unmountPodVolumes(directory: string): Promise<void> {
  const log = await Deno.readTextFile(join(directory, "log")).catch(() => "");
  for (const path of (await mountsBelow("")).reverse()) {
    const uid = /\/pods\/([0-9a-f-]{32,})\/volume/.exec(path)?.[1];
    if (uid !== undefined && log.includes(uid)) await run("umount", ["-l", path]).catch(() => {});
  }
}

/** Removes containers with the control groups of their pods, which the kubelet would remove later. */
export async function removeContainers(
  running: readonly { readonly id: string; readonly pid: string }[],
  remove: (id: string) => Promise<unknown>,
): Promise<void> {
  const groups = new Set<string>();
  for (const { id, pid } of running) {
    const own = await Deno.readTextFile(`/proc/${pid}/cgroup`).catch(() => "");
    for (const [group] of own.matchAll(/\/kubepods\/.*pod[^/]+/g)) groups.add(group);
    await remove(id).catch(() => {});
  }
  const hierarchy = await findHierarchy();
  if (hierarchy === null) return;
  for (const group of groups) await removeDirectories(group, hierarchy).catch(() => {});
}
