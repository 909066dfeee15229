/**
 * Turns the member of a data directory into a new single-member cluster, to recover from the
 * permanent loss of a quorum. All log entries are kept, committed or not, because the last ones may
 * have been acknowledged. The lost members can have been further, so a new history begins.
 */
import type { StoreDeps } from "../deno_runtime.ts";
import { ValueFiles } from "../disk/value_files.ts";
import { StateMachine } from "../mvcc/state_machine.ts";
import { MemberError } from "./member_error.ts";
import { bootstrap, hasLog } from "./bootstrap.ts";
import { type StoreOptions, validateConfig, withDefaults } from "./config.ts";
import { beginNewHistory } from "./new_history.ts";
import { ENTRY_HEADER_BYTES } from "./proposals.ts";
import type { Restored } from "./restore.ts";
import { ValueReads } from "./value_reads.ts";

const PARTS = ["log", "snapshots"];

/**
 * @param options of the member as it will start again
 * @returns the data of the member, and the directory that its old log was moved to
 * Errors: rejects with a message that names the directory.
 */
export async function resetCluster(
  options: StoreOptions,
  deps: StoreDeps,
): Promise<Restored & { readonly previous: string }> {
  const config = withDefaults(options);
  const problems = validateConfig(config);
  if (problems.length > 0) throw new Error(`can't reset: ${problems.join("; ")}`);
  const { dataDirectory } = config;
  let names: readonly string[] = [];
  try {
    names = deps.disk.list(dataDirectory);
  } catch {
    // Reported below.
  }
  if (!names.includes("log") || !hasLog(deps.disk, dataDirectory)) {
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
    const parts = { ...deps, machine, files, newSalt, joined: null };
    const old = await bootstrap({ ...parts, config });
    if (old.kind === "refused") throw new Error(`can't reset: ${old.problem}`);
    old.parts.wal.close();
    for (const entry of old.parts.initial.entries) {
      const isBatch = entry.kind !== "confChange" &&
        entry.data.length >= ENTRY_HEADER_BYTES;
      if (isBatch) machine.applyBatch(entry.data.subarray(ENTRY_HEADER_BYTES), () => {});
    }
    beginNewHistory(machine, deps.timer.wallNow());
    const stamp = new Date(deps.timer.wallNow()).toISOString().replace(/\D/g, "").slice(0, 14);
    // Members of the old cluster must not mistake this one for theirs.
    const initialClusterToken = `${config.initialClusterToken} ${stamp}`;
    const draft = `${dataDirectory}/reset-${stamp}`;
    const made = await bootstrap({
      ...parts,
      config: {
        ...config,
        initialClusterToken,
        dataDirectory: draft,
        initialClusterState: "new",
        storageVersion: machine.storageVersion,
      },
    });
    if (made.kind === "refused") throw new Error(`can't reset: ${made.problem}`);
    made.parts.wal.close();
    const previous = `${dataDirectory}/before-${stamp}`;
    deps.disk.makeDirectory(previous);
    for (const name of PARTS) {
      deps.disk.rename(`${dataDirectory}/${name}`, `${previous}/${name}`);
      deps.disk.rename(`${draft}/${name}`, `${dataDirectory}/${name}`);
    }
    await deps.disk.syncDirectory(dataDirectory);
    deps.disk.remove(draft);
    return { revision: machine.revision, keyCount: machine.size().keyCount, previous };
  } finally {
    files.close();
    release();
  }
}
