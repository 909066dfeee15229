/**
 * The ids that the machine's administrator has set aside for pods: those of the user `kubelet`.
 * Source: getKubeletMappings of pkg/kubelet/kubelet_pods.go (v1.36).
 */
import { type IdRange, parseSubordinateIds, usualIds } from "./id_ranges.ts";

const USER = "kubelet";

/** Errors: rejects if the user exists but doesn't have exactly one range for users and groups. */
export async function readMachineIds(idsPerPod: number): Promise<IdRange> {
  if (await output("getent", ["passwd", USER]) === null) return usualIds(idsPerPod);
  const users = await output("getsubids", [USER]);
  if (users === null) return usualIds(idsPerPod);
  const groups = await output("getsubids", ["-g", USER]);
  if (users === groups) return parseSubordinateIds(users);
  throw new Error(`/etc/subuid and /etc/subgid have different ranges for ${USER}`);
}

/** @returns null if the program is missing, or `getent` finds no such user */
async function output(program: string, args: readonly string[]): Promise<string | null> {
  try {
    const { stderr, stdout, success } = await new Deno.Command(program, { args: [...args] })
      .output();
    if (success) return new TextDecoder().decode(stdout);
    if (program === "getent") return null;
    throw new Error(`${program} ${args.join(" ")}: ${new TextDecoder().decode(stderr).trim()}`);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}
