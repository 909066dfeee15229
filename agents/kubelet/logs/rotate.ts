/**
 * Rotates container logs: starts a new file when one is full, compresses older ones and deletes the
 * oldest.
 * Source: pkg/kubelet/logs/container_log_manager.go (v1.36).
 */
import { basename, dirname, join } from "node:path";
import type { LogLimits } from "../node/limits.ts";
import type { ContainerRuntime } from "../runtime_port.ts";

const COMPRESSED = ".gz";
const DRAFT = ".tmp";

export interface RotationPlan {
  readonly remove: readonly string[];
  readonly compress: readonly string[];
}

/**
 * PURE. Plans which rotated files to keep, compress and delete.
 * @param names such as `0.log.20260102-030405.gz`
 */
export function planRotation(names: readonly string[], mostFiles: number): RotationPlan {
  // Left behind by a kubelet that was killed while it compressed.
  const isUseless = (name: string) => name.endsWith(DRAFT) || names.includes(name + COMPRESSED);
  const kept = names.filter((name) => !isUseless(name)).sort();
  // Two more files will exist: the one that is rotated now, and the new one.
  const excess = Math.max(0, kept.length - Math.max(0, mostFiles - 2));
  return {
    remove: [...names.filter(isUseless), ...kept.slice(0, excess)],
    compress: kept.slice(excess).filter((name) => !name.endsWith(COMPRESSED)),
  };
}

/**
 * Rotates the log of a running container if it is full, and reopens one that was deleted.
 * Errors: rejects if files can't be written, or the runtime can't open a new log; the old one is
 * used further then.
 */
export async function rotateLog(
  path: string,
  { containerId, limits, nowMillis, runtime }: {
    readonly containerId: string;
    readonly limits: LogLimits;
    readonly nowMillis: number;
    readonly runtime: Pick<ContainerRuntime, "reopenLog">;
  },
): Promise<void> {
  const size = await Deno.stat(path).then(
    (info) => info.size,
    (error) => error instanceof Deno.errors.NotFound ? null : 0,
  );
  // The runtime still writes to the deleted file.
  if (size === null) return await runtime.reopenLog(containerId);
  if (size < limits.mostBytes) return;
  const directory = dirname(path);
  const names = (await Array.fromAsync(Deno.readDir(directory), ({ name }) => name))
    .filter((name) => name.startsWith(`${basename(path)}.`));
  const { remove, compress } = planRotation(names, limits.mostFiles);
  for (const name of remove) await Deno.remove(join(directory, name));
  for (const name of compress) await compressFile(join(directory, name));
  const time = new Date(nowMillis).toISOString().replace(/[-:]|\..*/g, "").replace("T", "-");
  const aside = `${path}.${time}`;
  await Deno.rename(path, aside);
  try {
    await runtime.reopenLog(containerId);
  } catch (error) {
    await Deno.rename(aside, path);
    throw error;
  }
}

async function compressFile(path: string): Promise<void> {
  const draft = `${path}${DRAFT}`;
  const [source, target] = await Promise.all([
    Deno.open(path, { read: true }),
    Deno.open(draft, { write: true, create: true, truncate: true, mode: 0o640 }),
  ]);
  await source.readable.pipeThrough(new CompressionStream("gzip")).pipeTo(target.writable);
  await Deno.rename(draft, `${path}${COMPRESSED}`);
  await Deno.remove(path);
}
