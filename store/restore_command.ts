/** `restore FILE`: a data directory from a snapshot, under the flags of `etcdutl snapshot restore`. */
import { denoDeps } from "./deno_runtime.ts";
import { type FlagTable, formatFlags, parseFlags } from "./base/flags/flag_table.ts";
import { boolean, integer } from "./base/flags/flag_types.ts";
import { restoreSnapshot } from "./member/restore.ts";
import {
  CLUSTER_FLAGS,
  type Environment,
  MEMBER_FLAGS,
  SERVER_SECTIONS,
  serverProblems,
  settingsOf,
  variablesOf,
} from "./server_flags.ts";

// deno-fmt-ignore
const RESTORE_FLAGS = {
  "skip-hash-check": [boolean, "false", "take a file without a digest, such as a copied database"],
  "bump-revision": [integer(0), "0", "number added to the revision, so that clients notice the restore"],
  "mark-compacted": [boolean, "false", "drop the history up to that revision; needed by --bump-revision"],
} as const satisfies FlagTable;

const HELP = `Makes the data directory of a new cluster from a snapshot.

Usage: deno task store restore FILE [flags]

FILE is what "etcdctl snapshot save" wrote, or the data directory of an etcd that was stopped.
For a cluster of several members restore the same file once for each.

${
  formatFlags({
    "Flags": {
      "data-dir": MEMBER_FLAGS["data-dir"],
      "name": MEMBER_FLAGS.name,
      "initial-cluster": CLUSTER_FLAGS["initial-cluster"],
      "initial-cluster-token": CLUSTER_FLAGS["initial-cluster-token"],
      "initial-advertise-peer-urls": CLUSTER_FLAGS["initial-advertise-peer-urls"],
      ...RESTORE_FLAGS,
    },
  })
}`;

/** @returns the exit code */
export async function runRestore(
  args: readonly string[],
  environment: Environment,
): Promise<number> {
  // The server's other flags are accepted too, because a start script often has them in one place.
  const sections = { ...SERVER_SECTIONS, "Restore": RESTORE_FLAGS } as const;
  const options = { operands: ["FILE"], environment: variablesOf(environment) };
  const parsed = parseFlags(sections, args, options);
  if (parsed.kind === "help") {
    console.log(HELP);
    return 0;
  }
  const problems = parsed.kind === "problems" ? [...parsed.problems] : [];
  if (parsed.kind === "values") {
    const { bumpRevision, markCompacted } = parsed.values;
    problems.push(...serverProblems(parsed.values, settingsOf(parsed.values)));
    if (bumpRevision > 0 && !markCompacted) {
      problems.push("--bump-revision needs --mark-compacted");
    }
    if (markCompacted && bumpRevision === 0) {
      problems.push("--mark-compacted needs --bump-revision");
    }
  }
  if (parsed.kind === "problems" || problems.length > 0) {
    for (const problem of problems) console.error(`store restore: ${problem}`);
    return 1;
  }
  const { values, operands: [snapshot] } = parsed;
  const { store } = settingsOf(values);
  const { skipHashCheck, bumpRevision } = values;
  try {
    const how = { ports: denoDeps(), skipHashCheck, bumpRevision };
    const { revision, keyCount } = await restoreSnapshot(snapshot, store, how);
    console.log(`restored ${keyCount} keys at revision ${revision} into ${store.dataDirectory}`);
    return 0;
  } catch (error) {
    console.error(`store restore: ${error instanceof Error ? error.message : String(error)}`);
    return 1;
  }
}
