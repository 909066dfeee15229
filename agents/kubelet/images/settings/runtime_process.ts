/** Finds the process of a running container runtime, by its socket. */
import { namesIn } from "../../volumes/remove_tree.ts";

/**
 * @param program the name of the process
 * @returns its ID; null = this process can't see it
 */
export async function findListener(program: string, socket: string): Promise<string | null> {
  const path = await realPath(socket);
  for (const pid of await namesIn("/proc")) {
    if (await readProcess(pid, "comm") === `${program}\n` && await listensAt(pid, path)) return pid;
  }
  return null;
}

/** @returns a file of `/proc/PID`; "" if it can't be read */
export function readProcess(pid: string, name: string): Promise<string> {
  return Deno.readTextFile(`/proc/${pid}/${name}`).catch(() => "");
}

async function listensAt(pid: string, path: string): Promise<boolean> {
  const sockets = new Set<string>();
  for (const line of (await readProcess(pid, "net/unix")).split("\n")) {
    const [, inode, bound] = /^(?:\S+ +){3}00010000 (?:\S+ +){2}(\d+) (\/.*)$/.exec(line) ?? [];
    if (bound !== undefined && await realPath(bound) === path) sockets.add(`socket:[${inode}]`);
  }
  for (const name of await namesIn(`/proc/${pid}/fd`).catch(() => [])) {
    if (sockets.has(await Deno.readLink(`/proc/${pid}/fd/${name}`).catch(() => ""))) return true;
  }
  return false;
}

/** `/var/run` is a link to `/run`. */
function realPath(path: string): Promise<string> {
  return Deno.realPath(path).catch(() => path);
}
