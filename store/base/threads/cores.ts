/**
 * The threads that a server can start beside its main thread, by the number of cores. With fewer
 * than four cores there are none: the messages between threads would cost more than they save.
 */

/** Overrides the number of cores, like GOMAXPROCS of etcd and kube-apiserver. */
export const CORES_VARIABLE = "BALSA_CORES";

/** Has no effect: the API server performs all writes on its main thread. */
export const WORKERS_VARIABLE = "BALSA_WORKERS";

export interface ThreadLimits {
  /** Threads for TLS and the system calls of client connections. */
  readonly socketThreads: number;
  /** True if the main thread continues while another one syncs the store's log. */
  readonly syncsInBackground: boolean;
}

const MIN_CORES = 4;
const MAX_CORES = 4096;
/** The main thread can't keep more of them busy. */
const MAX_SOCKET_THREADS = 4;

export function planThreads(cores: number): ThreadLimits {
  if (cores < MIN_CORES) return { socketThreads: 0, syncsInBackground: false };
  return {
    socketThreads: Math.min(MAX_SOCKET_THREADS, Math.floor(cores / 4)),
    syncsInBackground: true,
  };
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

export function readVariable(variable: string): string | undefined {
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
