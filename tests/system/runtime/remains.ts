/** Finds remains of deleted pods on a machine. */
import { dirname, join } from "node:path";
import { findHierarchy } from "../../../agents/kubelet/cgroups/hierarchy.ts";
import { bridgeOf, run, visibleMountsBelow, watchersOf } from "./directory.ts";
import type { TestRuntime } from "./start.ts";

/**
 * @param kubeletRoot directory of its volumes and logs
 * @param uids of pods whose cgroups must be deleted
 * @returns nothing, if all is well
 */
export async function podRemains(
  runtime: TestRuntime,
  kubeletRoot: string,
  uids: readonly string[],
): Promise<string[]> {
  const directory = dirname(runtime.socketPath);
  // First, for the program that lists them is a process too.
  const kept = await runtime.list();
  const bridge = await bridgeOf(directory);
  const [mounts, files, groups, processes, interfaces] = await Promise.all([
    Promise.all([directory, kubeletRoot].map(visibleMountsBelow)),
    Promise.all(["pods", "logs"].map((name) => namesIn(join(kubeletRoot, name)))),
    groupsOf(uids),
    watchersOf(directory),
    bridge === null
      ? ""
      : run("/sbin/ip", ["-o", "link", "show", "master", bridge]).catch(() => ""),
  ]);
  const addresses = (await namesIn(join(directory, "ipam/balsa-test"))).filter((name) =>
    /^\d+\.\d+/.test(name)
  );
  return [
    ...kept.map((id) => `container ${id}`),
    // CRI-O's own.
    ...mounts.flat().filter((path) => path !== join(directory, "root", "overlay")),
    // The kubelet keeps a directory for the mirror pods of a server, and names it by their hash.
    ...files.flat().filter((name) => uids.includes(name) || !/^[0-9a-f]{32}$/.test(name)),
    ...groups,
    // containerd can forget those of pods that outlived its own crash.
    ...processes.map(({ line }) => line).filter((line) => !line.includes("containerd-shim")),
    ...interfaces.split("\n").filter(Boolean),
    ...addresses,
  ];
}

async function namesIn(directory: string): Promise<string[]> {
  return await Array.fromAsync(Deno.readDir(directory), ({ name }) => name).catch(() => []);
}

async function groupsOf(uids: readonly string[]): Promise<string[]> {
  const classes = ["", "/burstable", "/besteffort"];
  const directories = ((await findHierarchy())?.all ?? []).flatMap((root) =>
    classes.flatMap((name) => uids.map((uid) => `${root}/kubepods${name}/pod${uid}`))
  );
  const found = await Promise.all(
    directories.map((path) => Deno.stat(path).then(() => [path], () => [])),
  );
  return found.flat();
}
