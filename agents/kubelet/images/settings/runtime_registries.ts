/** Applies `--private-registry` to the container runtime; the CRI has no mirrors or TLS settings. */
import type { FoundRuntime } from "../../runtime_port.ts";
import { CONTAINERS_DIRECTORY, findCrioHost } from "./crio_host.ts";
import {
  checkCrioRegistries,
  hasCrioRegistries,
  replaceCrioRegistries,
} from "./crio_registries.ts";
import { hostsDirectoryFor, replaceHostsFiles } from "./hosts_files.ts";
import { planCrioRegistries } from "./plan_crio_registries.ts";
import type { Registries } from "./registries.ts";

/**
 * Changes nothing.
 * @param root the kubelet's directory
 * Errors: rejects with StartupError if the runtime can't use them.
 */
export async function checkRegistries(registries: Registries, found: FoundRuntime, root: string) {
  if (found.identity.name !== "cri-o") {
    await hostsDirectoryFor(await hostsFilesOf(registries), found);
    return;
  }
  const plan = crioPlanOf(registries);
  if (plan !== null) await checkCrioRegistries(plan, await findCrioHost(found.path), root);
}

/**
 * @returns the directory of their files; null if they need none
 * Errors: rejects with StartupError.
 */
export async function applyRegistries(
  registries: Registries,
  found: FoundRuntime,
  root: string,
): Promise<string | null> {
  if (found.identity.name !== "cri-o") {
    const files = await hostsFilesOf(registries);
    const directory = await replaceHostsFiles(files, found, root);
    return files.size === 0 ? null : `${directory}, containerd's config_path`;
  }
  const plan = crioPlanOf(registries);
  if (plan === null) return await removeRegistries(found, root).then(() => null);
  await replaceCrioRegistries(plan, await findCrioHost(found.path), root);
  return CONTAINERS_DIRECTORY;
}

/** Removes the files of `applyRegistries`. */
export async function removeRegistries(found: FoundRuntime, root: string): Promise<void> {
  if (found.identity.name !== "cri-o") await replaceHostsFiles(new Map(), found, root);
  else if (await hasCrioRegistries(CONTAINERS_DIRECTORY, root)) {
    await replaceCrioRegistries(null, await findCrioHost(found.path), root);
  }
}

/** @returns null if they have only logins of registries, which are sent with each pull */
function crioPlanOf(registries: Registries) {
  const plan = planCrioRegistries(registries);
  return plan.tables.size + plan.tlsFiles.size === 0 ? null : plan;
}

async function hostsFilesOf(registries: Registries) {
  // Imported on demand: a node without the flag needs no parser.
  return (await import("./registries.ts")).planHostsFiles(registries);
}
