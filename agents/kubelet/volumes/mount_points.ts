/**
 * Work on mounts whose file system might not respond. A call that waits for it would occupy one of
 * this process's few threads for files, so programs make those calls, with a time limit.
 */
import { basename, dirname, join } from "node:path";
import { systemClock, within } from "../../machine/clock.ts";
import { type Finished, runProgram } from "../../machine/program.ts";
import { type Mount, parseMounts } from "./mountinfo.ts";

const RESPONSE_SECONDS = 10;
const UNMOUNT_SECONDS = 30;
/** File systems that a server or a program provides. */
const REMOTE = /^(nfs4?|cifs|smb3|ceph|glusterfs|lustre|9p|virtiofs|fuse(blk|\..*)?)$/;

/** The programs that run, by mount point. One that waits in the kernel can outlast its kill. */
const running = new Map<string, Promise<Finished>>();

/** The mounts at a path, the oldest first. Does not access the path itself. */
export async function mountsAt(path: string): Promise<Mount[]> {
  const real = await withRealParent(path);
  return (await readMounts()).filter((mount) => mount.path === real);
}

/**
 * Removes all mounts at a path, also dead ones.
 * @param isLazy true if it may stay in use for a while, as a file system without a disk can
 * Errors: rejects if one remains.
 */
export async function unmount(path: string, isLazy = false): Promise<void> {
  for (let mounts = await mountsAt(path); mounts.length > 0;) {
    const last = mounts.at(-1)!;
    const lazy = isLazy || /^nfs4?$/.test(last.type) ? ["--lazy"] : [];
    const words = ["umount", "--no-canonicalize", "--internal-only", ...lazy, last.path];
    const outcome = await runLimited(last.path, words, UNMOUNT_SECONDS);
    const left = await mountsAt(path);
    if (left.length >= mounts.length) {
      throw new Error(outcome?.stderr || `${path} was not unmounted within ${UNMOUNT_SECONDS} s`);
    }
    mounts = left;
  }
}

/**
 * Checks a volume before this process accesses its files.
 * @returns the problem, such as a stale handle; null if it responds, or is local
 * Errors: rejects if it does not respond in time.
 */
export async function probe(path: string, signal?: AbortSignal): Promise<string | null> {
  const real = await withRealParent(path);
  const own = (await readMounts()).filter((one) => `${real}/`.startsWith(join(one.path, "/")));
  if (!REMOTE.test(own.at(-1)?.type ?? "")) return null;
  const outcome = await runLimited(path, ["stat", "-f", "--", path], RESPONSE_SECONDS, signal);
  if (outcome !== null) return outcome.success ? null : outcome.stderr;
  throw new Error(`the file system at ${path} does not respond: check its server`);
}

/**
 * Runs a program, unless the same one still runs for this mount point.
 * @returns null if it was killed, after the time limit or at the signal
 */
export async function runLimited(
  mountPoint: string,
  words: readonly string[],
  seconds: number,
  signal?: AbortSignal,
): Promise<Finished | null> {
  signal?.throwIfAborted();
  const key = `${words[0]} ${mountPoint}`;
  const kill = new AbortController();
  const ended = running.get(key) ??
    runProgram(words, "", {}, kill.signal).finally(() => running.delete(key));
  running.set(key, ended);
  const aborted = Promise.withResolvers<null>();
  const abort = () => aborted.resolve(null);
  signal?.addEventListener("abort", abort);
  await within(systemClock, Promise.race([ended, aborted.promise]), seconds * 1000);
  signal?.removeEventListener("abort", abort);
  const outcome = await Promise.race([ended, null]);
  if (outcome === null) kill.abort();
  return outcome;
}

async function withRealParent(path: string): Promise<string> {
  const parent = await Deno.realPath(dirname(path)).catch(() => dirname(path));
  return join(parent, basename(path));
}

async function readMounts(): Promise<Mount[]> {
  return parseMounts(await Deno.readTextFile("/proc/self/mountinfo"));
}
