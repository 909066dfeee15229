/**
 * The counters of thermal throttling, from which a container could infer the load of others.
 * Source: defaultMaskedPaths of pkg/securitycontext/util.go (v1.36).
 */
import { join } from "node:path";
import { namesIn } from "../volumes/remove_tree.ts";

let ofMachine: Promise<readonly string[]> | undefined;

/** The directories of this machine's CPUs that have such counters; read once. */
export function thermalPaths(): Promise<readonly string[]> {
  return ofMachine ??= findThermalPaths("/sys/devices/system/cpu");
}

export async function findThermalPaths(directory: string): Promise<readonly string[]> {
  const cpus = (await namesIn(directory)).filter((name) => /^cpu\d+$/.test(name)).sort();
  const found = await Promise.all(cpus.map((name) => {
    const path = join(directory, name, "thermal_throttle");
    return Deno.stat(path).then(() => [path], () => []);
  }));
  return found.flat();
}
