/**
 * Turns the member of a data directory into a new single-member cluster, to recover from the
 * permanent loss of a quorum, or from damaged files. All log entries are kept, committed or not,
 * because the last ones may have been acknowledged. Clients can have seen later revisions, so a new
 * history begins.
 */
import type { StoreDeps } from "../deno_runtime.ts";
import { listSnapshots } from "../disk/snapshot_file.ts";
import { ValueFiles } from "../disk/value_files.ts";
import { isOfLaterRelease } from "../disk/wal_record.ts";
import type { Disk } from "../interfaces.ts";
import { DeltaMismatch } from "../mvcc/delta_txn.ts";
import { StateMachine } from "../mvcc/state_machine.ts";
import { MemberError } from "./member_error.ts";
import { bootstrap, type BootstrapParts, hasLog } from "./bootstrap.ts";
import { type StoreOptions, validateConfig, withDefaults } from "./config.ts";
import { beginNewHistory } from "./new_history.ts";
import type { Restored } from "./restore.ts";
import { applyEntries, type Damage, salvage } from "./salvage.ts";
import { ValueReads } from "./value_reads.ts";

const PARTS = ["log", "snapshots"];

/**
 * @param options of the member as it will start again
 * @param onDamage is called before a reset of damaged data, and prevents it by rejecting; without
 *   it, such data is rejected
 * @returns the data of the member, and the directory that its old files were moved to
 * Errors: rejects with a message that names the directory; with a MemberError of the kind "data" if
 * nothing can be recovered.
 */
export async function resetCluster(
  options: StoreOptions,
  deps: StoreDeps,
  onDamage?: (damage: Damage) => Promise<void> | void,
): Promise<Restored & { readonly previous: string }> {
  const config = withDefaults(options);
  const problems = validateConfig(config);
  if (problems.length > 0) throw new Error(`can't reset: ${problems.join("; ")}`);
  const { dataDirectory } = config;
  if (!hasData(deps.disk, dataDirectory)) {
    throw new Error(`${dataDirectory} holds no member's data`);
  }
  const release = deps.disk.lock(dataDirectory);
  if (release === null) {
    throw new MemberError("configuration", `${dataDirectory} is in use by another process`);
  }
  const files = new ValueFiles(deps.disk);
  try {
    const machine = new StateMachine({ values: new ValueReads(files, deps.timer) });
    const newSalt = () => deps.random.nextInt(2 ** 32);
    const parts = { ...deps, config, machine, files, newSalt, joined: null };
    const problem = await load(parts);
    if (problem === null) return await replaceFiles(parts);
    if (onDamage === undefined || isOfLaterRelease(problem)) {
      throw new Error(`can't reset: ${problem}`);
    }
    const salvaged = salvage(deps.disk, dataDirectory);
    await onDamage(salvaged.damage);
    return await replaceFiles({ ...parts, machine: salvaged.machine, files: undefined });
  } finally {
    files.close();
    release();
  }
}

function hasData(disk: Disk, dataDirectory: string): boolean {
  let names: readonly string[];
  try {
    names = disk.list(dataDirectory);
  } catch {
    return false;
  }
  return (names.includes("log") && hasLog(disk, dataDirectory)) ||
    (names.includes("snapshots") && listSnapshots(disk, `${dataDirectory}/snapshots`).length > 0);
}

/** Loads the data as a start does. @returns the problem if it is damaged */
async function load(parts: BootstrapParts): Promise<string | null> {
  try {
    const old = await bootstrap(parts);
    if (old.kind === "refused") return old.problem;
    old.parts.wal.close();
    applyEntries(parts.machine, old.parts.initial.entries);
    return null;
  } catch (error) {
    const isDamage = error instanceof DeltaMismatch || (error as { code?: string }).code === "EIO";
    if (!isDamage) throw error;
    return (error as Error).message;
  }
}

/** Writes the state machine as a new cluster, and moves the old files away. */
async function replaceFiles(parts: BootstrapParts): ReturnType<typeof resetCluster> {
  const { config, disk, machine, timer } = parts;
  const { dataDirectory } = config;
  beginNewHistory(machine, timer.wallNow());
  const stamp = new Date(timer.wallNow()).toISOString().replace(/\D/g, "").slice(0, 14);
  const draft = `${dataDirectory}/reset-${stamp}`;
  const made = await bootstrap({
    ...parts,
    config: {
      ...config,
      // Members of the old cluster must not mistake this one for theirs.
      initialClusterToken: `${config.initialClusterToken} ${stamp}`,
      dataDirectory: draft,
      initialClusterState: "new",
      storageVersion: machine.storageVersion,
    },
  });
  if (made.kind === "refused") throw new Error(`can't reset: ${made.problem}`);
  made.parts.wal.close();
  const previous = `${dataDirectory}/before-${stamp}`;
  disk.makeDirectory(previous);
  for (const name of PARTS) {
    disk.rename(`${dataDirectory}/${name}`, `${previous}/${name}`);
    disk.rename(`${draft}/${name}`, `${dataDirectory}/${name}`);
  }
  await disk.syncDirectory(dataDirectory);
  disk.remove(draft);
  return { revision: machine.revision, keyCount: machine.size().keyCount, previous };
}
