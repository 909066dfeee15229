/**
 * Simulates a power failure for a container runtime: its processes, containers, mounts and volatile
 * files are removed.
 */
import { dirname, join } from "node:path";
import { run, visibleMountsBelow, watchersOf } from "./directory.ts";
import type { TestRuntime } from "./start.ts";

/**
 * The runtime can be started again after it, as on a machine that boots.
 * @param kubeletRoot directory of the volumes of pods
 */
export async function cutPower(runtime: TestRuntime, kubeletRoot: string): Promise<void> {
  const directory = dirname(runtime.socketPath);
  for (const id of await runtime.list()) await runtime.kill(id).catch(() => {});
  await runtime.end();
  for (const { pid } of await watchersOf(directory)) {
    await run("/bin/kill", ["-9", String(pid)]).catch(() => {});
  }
  const mounts = await Promise.all(
    [directory, await Deno.realPath(kubeletRoot)].map(visibleMountsBelow),
  );
  for (const path of mounts.flat().reverse()) await run("umount", ["-l", path]);
  // By default, these files are in /run.
  await Deno.remove(join(directory, "state"), { recursive: true });
}
