/**
 * The limits of this process's memory, and its usage: the cgroup and its ancestors (v1 and v2), the
 * machine, and V8's heap. The page cache is not usage, because the kernel reclaims it.
 * Source: the kernel's admin guide on cgroup v2 and on the memory controller of cgroup v1.
 */
import { dirname, join } from "node:path";
import { getBuiltinModule } from "node:process";

/** @returns the text of a file; null if it can't be read */
export type ReadText = (path: string) => string | null;

export interface MemoryCgroup {
  readonly version: 1 | 2;
  /** Directory of the process's own cgroup. */
  readonly directory: string;
  /** Directory of the topmost ancestor that the process can see. */
  readonly root: string;
}

export interface MemoryLimit {
  readonly bytes: number;
  /** The cgroup that has this limit; null = it is the machine's memory. */
  readonly cgroup: Pick<MemoryCgroup, "directory" | "version"> | null;
}

/** @returns the smallest limit of the process's cgroup, its ancestors and the machine */
export function readMemoryLimit(read: ReadText = readText): MemoryLimit {
  const total = numberAfter("MemTotal:", read("/proc/meminfo"));
  let limit: MemoryLimit = {
    bytes: total > 0 ? total * 1024 : Deno.systemMemoryInfo().total,
    cgroup: null,
  };
  const own = findMemoryCgroup(read);
  if (own === null) return limit;
  const { root, version } = own;
  // Above memory.high the kernel slows a process down until it is of no use.
  const files = version === 1 ? ["memory.limit_in_bytes"] : ["memory.max", "memory.high"];
  for (let directory = own.directory;; directory = dirname(directory)) {
    for (const file of files) {
      const bytes = Number.parseInt(read(join(directory, file)) ?? "");
      if (bytes < limit.bytes) limit = { bytes, cgroup: { directory, version } };
    }
    if (directory.length <= root.length || directory === dirname(directory)) return limit;
  }
}

/**
 * @returns the bytes that count against a limit and that the kernel can't reclaim: those of all
 * processes of its cgroup, or those of this process if it is the machine's memory
 */
export function readMemoryUsage({ cgroup }: MemoryLimit, read: ReadText = readText): number {
  const stat = cgroup === null ? null : read(join(cgroup.directory, "memory.stat"));
  if (cgroup !== null && stat !== null) {
    const names = cgroup.version === 1
      ? ["total_rss", "total_shmem"]
      : ["anon", "shmem", "sock", "kernel_stack", "pagetables", "slab_unreclaimable"];
    return names.reduce((sum, name) => sum + numberAfter(name, stat), 0);
  }
  const anonymous = numberAfter("RssAnon:", read("/proc/self/status"));
  return anonymous > 0 ? anonymous * 1024 : Deno.memoryUsage().rss;
}

/** V8's default on large machines. Its young generation has three times this size. */
const DEFAULT_SEMI_SPACE_MIB = 32;

/**
 * The size of the old generation at which V8 ends the process; buffers are outside of the heap. The
 * first call loads `node:v8`, which takes some milliseconds.
 */
export function readHeapLimit(): number {
  const whole = getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit;
  const flag = /--max-semi-space-size=(\d+)/.exec(readText("/proc/self/cmdline") ?? "");
  const youngBytes = 3 * Number(flag?.[1] ?? DEFAULT_SEMI_SPACE_MIB) * 2 ** 20;
  return Math.max(whole / 2, whole - youngBytes);
}

/** @returns null if the process has no memory cgroup, or its file system is not mounted */
export function findMemoryCgroup(read: ReadText = readText): MemoryCgroup | null {
  const groups = (read("/proc/self/cgroup") ?? "").split("\n")
    .map((line) => /^\d+:([^:]*):(.*)$/.exec(line)).filter((match) => match !== null);
  const first = groups.find(([, controllers]) => controllers.split(",").includes("memory"));
  const path = (first ?? groups.find(([, controllers]) => controllers === ""))?.[2];
  if (path === undefined) return null;
  const version = first === undefined ? 2 : 1;
  for (const line of (read("/proc/self/mountinfo") ?? "").split("\n")) {
    const [mount, source = ""] = line.split(" - ");
    const [type, , options = ""] = source.split(" ");
    const isMemory = version === 2
      ? type === "cgroup2"
      : type === "cgroup" && options.split(",").includes("memory");
    const [, , , top, root] = mount.split(" ");
    if (!isMemory || root === undefined) continue;
    // A container without a cgroup namespace has its own cgroup mounted as the root.
    const prefix = top === "/" ? "" : top;
    if (!`${path}/`.startsWith(`${prefix}/`) || path.includes("/..")) continue;
    return { version, directory: join(root, path.slice(prefix.length), "."), root };
  }
  return null;
}

/** "512 MiB", or "2.0 GiB" */
export function formatSize(bytes: number): string {
  const mib = bytes / 2 ** 20;
  return mib < 2048 ? `${Math.round(mib)} MiB` : `${(mib / 1024).toFixed(1)} GiB`;
}

/** @returns the number on the line that begins with this name; 0 if there is none */
function numberAfter(name: string, text: string | null): number {
  return Number(new RegExp(`^${name}\\s+(\\d+)`, "m").exec(text ?? "")?.[1] ?? 0);
}

function readText(path: string): string | null {
  try {
    return Deno.readTextFileSync(path);
  } catch {
    return null;
  }
}
