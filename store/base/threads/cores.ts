/** Limits a server's use of threads by the number of cores. */

/** Overrides the number of cores, like GOMAXPROCS of etcd and kube-apiserver. */
export const CORES_VARIABLE = "BALSA_CORES";

export interface ThreadLimits {
  /** True if another thread syncs the store's log under load, also on a fast disk. */
  readonly syncsInBackground: boolean;
}

/** With fewer, both threads would wait for a core. */
const MIN_CORES = 4;
const MAX_CORES = 4096;

export function planThreads(cores: number): ThreadLimits {
  return { syncsInBackground: cores >= MIN_CORES };
}

class CoresError extends Error {
  override readonly name = "CoresError";
}

/** Errors: throws CoresError if the text is not a valid number of cores. */
export function parseCores(text: string): number {
  const cores = /^\s*\d+\s*$/.test(text) ? Number(text) : 0;
  if (cores >= 1 && cores <= MAX_CORES) return cores;
  throw new CoresError(
    `${CORES_VARIABLE} is ${JSON.stringify(text)}: set it to a whole number from 1 to ` +
      `${MAX_CORES}, or unset it to use all cores`,
  );
}

function readVariable(variable: string): string | undefined {
  const { state } = Deno.permissions.querySync({ name: "env", variable });
  return state === "granted" ? Deno.env.get(variable) : undefined;
}

/**
 * The limits of this process. Deno's number of cores follows the CPU affinity and the cgroup's quota.
 * Errors: throws if the variable is invalid.
 */
export function readThreadLimits(): ThreadLimits {
  const cores = readVariable(CORES_VARIABLE);
  return planThreads(cores ? parseCores(cores) : navigator.hardwareConcurrency);
}
