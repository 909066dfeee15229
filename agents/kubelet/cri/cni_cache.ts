/**
 * Repairs the cache of CNI results. libcni does not flush its files, so a power failure can leave
 * them empty; containerd 1.7 then fails every attempt to stop the sandbox.
 */
import { join } from "node:path";

const RESULTS = "/var/lib/cni/results";

/**
 * Stops a sandbox. If a damaged CNI result prevents that, deletes the result and tries again.
 * Errors: rejects with the error of `stop`.
 */
export async function stopWithCacheRepair(
  sandboxId: string,
  stop: () => Promise<unknown>,
  directory: string = RESULTS,
): Promise<void> {
  try {
    await stop();
  } catch (error) {
    // containerd passes libcni's error on only as text.
    if (!(error instanceof Error && error.message.includes("cached result"))) throw error;
    // The runtime's error explains more than a failure to read its directory.
    if (!await removeDamaged(sandboxId, directory).catch(() => false)) throw error;
    await stop();
  }
}

/** Files are named `NETWORK-SANDBOX-INTERFACE`. @returns true if one was deleted */
async function removeDamaged(sandboxId: string, directory: string): Promise<boolean> {
  let hasRemoved = false;
  for await (const { name } of Deno.readDir(directory)) {
    const path = join(directory, name);
    if (!name.includes(`-${sandboxId}-`) || isJson(await Deno.readTextFile(path))) continue;
    await Deno.remove(path);
    hasRemoved = true;
  }
  return hasRemoved;
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
