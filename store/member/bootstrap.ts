/**
 * A member's initial state: its first configuration, or the contents of its data directory. Damaged
 * data prevents the start; the error names the file and offset. A new cluster starts from a
 * snapshot at index 1 that holds its membership, so that a member that joins later can't replay the
 * log without having received it.
 */
import {
  listSnapshots,
  openSnapshot,
  type SnapshotReader,
  SnapshotWriter,
} from "../disk/snapshot_file.ts";
import {
  createWal,
  segmentName,
  type Wal,
  type WalIdentity,
  type WalOptions,
} from "../disk/wal.ts";
import { openWal, type WalContents, walExists, type WalOpened } from "../disk/wal_open.ts";
import type { SnapshotMarker } from "../disk/wal_record.ts";
import type { StateMachine } from "../mvcc/state_machine.ts";
import type { Disk, Log, Timer } from "../interfaces.ts";
import type { ConfState, HardState, RaftInitialState } from "../raft/types.ts";
import type { StoreConfig } from "./config.ts";
import { computeClusterId, computeMemberId, formatId } from "./identity.ts";
import { MemberError, recoveryAdvice } from "./member_error.ts";
import { confOf, type MemberRecord, Membership } from "./membership.ts";

const LOG_DIRECTORY = "log";
const SNAPSHOT_DIRECTORY = "snapshots";
/** The thread yields after this long. */
const SLICE_MILLIS = 8;
const FIRST: SnapshotMarker = { index: 1, term: 1 };

export interface BootstrapParts {
  readonly config: StoreConfig;
  readonly disk: Disk;
  readonly timer: Timer;
  readonly log: Log;
  readonly machine: StateMachine;
  readonly newSalt: () => number;
  /** The cluster that a member with `initialClusterState` "existing" joins, as its peers know. */
  readonly joined: WalIdentity | null;
  /** Called before a new cluster starts, to load its initial data into the state machine. */
  readonly fill?: () => void;
}

export interface Bootstrapped {
  readonly wal: Wal;
  readonly identity: WalIdentity;
  /** Its entries are dropped when the member has started. */
  initial: RaftInitialState;
  readonly membership: Membership;
  readonly snapshotDirectory: string;
  readonly kept: readonly SnapshotMarker[];
}

export type BootstrapOutcome =
  | { readonly kind: "ready"; readonly parts: Bootstrapped }
  | { readonly kind: "refused"; readonly problem: string };

/** @returns whether the data directory holds a member's log already */
export function hasLog(disk: Disk, dataDirectory: string): boolean {
  disk.makeDirectory(`${dataDirectory}/${LOG_DIRECTORY}`);
  return walExists(disk, `${dataDirectory}/${LOG_DIRECTORY}`);
}

/**
 * Opens or creates a member's data. The caller holds the directory's lock.
 * Errors: rejects with Deno's error.
 */
export async function bootstrap(parts: BootstrapParts): Promise<BootstrapOutcome> {
  const { config, disk } = parts;
  const logDirectory = `${config.dataDirectory}/${LOG_DIRECTORY}`;
  const snapshotDirectory = `${config.dataDirectory}/${SNAPSHOT_DIRECTORY}`;
  disk.makeDirectory(logDirectory);
  disk.makeDirectory(snapshotDirectory);
  await disk.syncDirectory(config.dataDirectory);
  const options: WalOptions = {
    segmentBytes: config.segmentBytes,
    newSalt: parts.newSalt,
    now: () => parts.timer.now(),
  };
  const [newest] = listSnapshots(disk, snapshotDirectory);
  if (!walExists(disk, logDirectory)) {
    if (newest !== undefined) {
      // A first start creates the log first.
      return refuse(
        config,
        `${logDirectory} is missing or empty, yet ${snapshotDirectory} has data up to index ` +
          `${newest.index}; put the log back, or`,
      );
    }
    const identity = parts.joined ?? newIdentity(config);
    const wal = await createWal(disk, logDirectory, { identity, options });
    return await beginEmpty(parts, { wal, identity, snapshotDirectory });
  }
  const readLog = (after: number) => openWal(disk, logDirectory, options, after);
  const opened = await readLog(newest?.index ?? 0);
  if (opened.kind === "damaged") return refuseDamage(config, opened);
  const { wal, contents } = opened;
  if (contents.tornBytes > 0) {
    parts.log("warn", "truncated an unfinished write at the end of the log", {
      bytes: contents.tornBytes,
    });
  }
  if (contents.markers.length === 0) {
    if (contents.firstSegment !== 1) {
      wal.close();
      const missing = `${logDirectory}/${segmentName(1)}`;
      return refuse(config, `${missing} is missing, and the log needs it; put it back, or`);
    }
    const { identity, hardState } = contents;
    const own = newIdentity(config);
    const isOwn = identity.memberId === own.memberId && identity.clusterId === own.clusterId;
    if (config.initialClusterState === "new" && !isOwn) {
      wal.close();
      const problem =
        `${config.dataDirectory} was made for member ${formatId(identity.memberId)} ` +
        `of cluster ${formatId(identity.clusterId)}, which never got its data. If it joins that ` +
        "cluster, pass --initial-cluster-state existing; if it begins a new one, delete the directory";
      return { kind: "refused", problem };
    }
    return await beginEmpty(parts, { wal, identity, snapshotDirectory, hardState });
  }
  return await resume(parts, { wal, contents, snapshotDirectory, readLog });
}

function refuseDamage(
  config: StoreConfig,
  { path, offset, detail }: Extract<WalOpened, { kind: "damaged" }>,
): BootstrapOutcome {
  return refuse(config, `the log is damaged: ${path} at offset ${offset}: ${detail};`);
}

function newIdentity(config: StoreConfig): WalIdentity {
  const members = initialMembers(config);
  const memberId = computeMemberId(config.advertisePeerUrls, config.initialClusterToken);
  return { memberId, clusterId: computeClusterId(members.map((member) => member.id)) };
}

/**
 * The initial members of a new cluster. The list must be equal on all of them, so client URLs,
 * which only their own member knows, are published through the log.
 */
export function initialMembers(config: StoreConfig): MemberRecord[] {
  const isAlone = config.initialCluster.length === 1;
  return config.initialCluster.map(({ name, peerUrls }) => ({
    id: computeMemberId(peerUrls, config.initialClusterToken),
    name,
    peerUrls,
    clientUrls: isAlone ? config.advertiseClientUrls : [],
    isLearner: false,
  }));
}

/** A first start, or one that was interrupted before anything was acknowledged. */
async function beginEmpty(
  parts: BootstrapParts,
  opened: {
    wal: Wal;
    identity: WalIdentity;
    snapshotDirectory: string;
    /** Term and vote of a member that was joining when it stopped. */
    hardState?: HardState;
  },
): Promise<BootstrapOutcome> {
  const { wal, identity, snapshotDirectory } = opened;
  if (parts.config.initialClusterState === "existing") {
    const snapshot = { index: 0, term: 0, conf: confOf([]) };
    const hardState = opened.hardState ?? { term: 0, vote: 0n, commit: 0 };
    const initial = { hardState, snapshot, entries: [], applied: 0 };
    const membership = new Membership();
    return {
      kind: "ready",
      parts: { wal, identity, initial, membership, snapshotDirectory, kept: [] },
    };
  }
  parts.fill?.();
  const members = initialMembers(parts.config);
  const membership = new Membership(members);
  const conf = confOf(members.map((member) => member.id));
  const head = { ...FIRST, membership: membership.encode(conf) };
  const writer = new SnapshotWriter(parts.disk, snapshotDirectory, head);
  const reader = parts.machine.openSnapshot();
  for (let chunk = reader.next(65536); chunk !== undefined; chunk = reader.next(65536)) {
    writer.write(chunk);
  }
  reader.close();
  await writer.finish();
  const hardState = { term: FIRST.term, vote: 0n, commit: FIRST.index };
  if (await wal.append({ hardState, entries: [], marker: FIRST }) === "noSpace") {
    throw new MemberError(
      "disk",
      `no space left on the disk of ${parts.config.dataDirectory}; free some space there`,
    );
  }
  const initial: RaftInitialState = {
    hardState,
    snapshot: { ...FIRST, conf },
    entries: [],
    applied: FIRST.index,
  };
  const kept = [FIRST];
  return { kind: "ready", parts: { wal, identity, initial, membership, snapshotDirectory, kept } };
}

async function resume(
  parts: BootstrapParts,
  opened: {
    wal: Wal;
    /** With the data of the entries after the newest snapshot file. */
    contents: WalContents;
    snapshotDirectory: string;
    readLog: (after: number) => Promise<WalOpened>;
  },
): Promise<BootstrapOutcome> {
  const { readLog, snapshotDirectory } = opened;
  let { wal, contents } = opened;
  const files = listSnapshots(parts.disk, snapshotDirectory);
  const usable = files.filter((file) =>
    contents.markers.some((marker) => marker.index === file.index && marker.term === file.term)
  );
  const problems: string[] = [];
  for (const marker of usable) {
    const loaded = await loadSnapshot(parts, snapshotDirectory, marker);
    if (loaded.kind === "refused") {
      parts.log("error", "a snapshot can't be used; trying an older one", loaded);
      problems.push(loaded.problem);
      continue;
    }
    if (marker.index < files[0].index) {
      wal.close();
      const again = await readLog(marker.index);
      if (again.kind === "damaged") return refuseDamage(parts.config, again);
      ({ wal, contents } = again);
    }
    const entries = contents.entries.filter((entry) => entry.index > marker.index);
    if (entries.length > 0 && entries[0].index !== marker.index + 1) {
      problems.push(`the log starts at ${entries[0].index}, the snapshot ends at ${marker.index}`);
      break;
    }
    // A received snapshot replaced the log before it: without its file, writes that this member
    // acknowledged are lost.
    const end = entries.at(-1)?.index ?? marker.index;
    const named = contents.markers.reduce((most, { index }) => Math.max(most, index), 0);
    if (end < named) {
      problems.push(`the log ends at ${end}, yet it names a snapshot of ${named}`);
      break;
    }
    const commit = Math.max(contents.hardState.commit, marker.index);
    const term = Math.max(contents.hardState.term, marker.term);
    const initial: RaftInitialState = {
      hardState: { ...contents.hardState, term, commit },
      snapshot: { ...marker, conf: loaded.conf },
      entries,
      applied: marker.index,
    };
    const { membership } = loaded;
    const { identity } = contents;
    const kept = usable.filter((file) => file.index <= marker.index);
    return {
      kind: "ready",
      parts: { wal, identity, initial, membership, snapshotDirectory, kept },
    };
  }
  wal.close();
  const detail = problems.length > 0 ? problems.join("; ") : "no snapshot file is left";
  return refuse(parts.config, `${snapshotDirectory}: ${detail};`);
}

/** @param problem is followed by the advice */
function refuse(config: StoreConfig, problem: string): BootstrapOutcome {
  return { kind: "refused", problem: `${problem} ${recoveryAdvice(config.dataDirectory)}` };
}

/** The contents of a snapshot file other than the state machine, which has loaded the rest. */
export type LoadedSnapshot =
  | { readonly kind: "loaded"; readonly membership: Membership; readonly conf: ConfState }
  | { readonly kind: "refused"; readonly problem: string };

/**
 * Replaces the state machine by a snapshot file, a slice at a time.
 * Errors: rejects with Deno's error when the file can't be read.
 */
export async function loadSnapshot(
  parts: Pick<BootstrapParts, "disk" | "timer" | "machine">,
  directory: string,
  marker: SnapshotMarker,
): Promise<LoadedSnapshot> {
  const opened = openSnapshot(parts.disk, directory, marker);
  if (opened.kind === "damaged") {
    return { kind: "refused", problem: `${opened.path}: ${opened.detail}` };
  }
  const { reader, head } = opened;
  try {
    const described = Membership.decode(head.membership);
    if (described === null) {
      return { kind: "refused", problem: `${reader.path}: the membership is unreadable` };
    }
    const problem = await restore(parts, reader);
    return problem === null ? { kind: "loaded", ...described } : { kind: "refused", problem };
  } finally {
    reader.close();
  }
}

async function restore(
  parts: Pick<BootstrapParts, "timer" | "machine">,
  reader: SnapshotReader,
): Promise<string | null> {
  const writer = parts.machine.openRestore();
  let sliceEnd = parts.timer.now() + SLICE_MILLIS;
  while (true) {
    const read = reader.next();
    if (read.kind === "damaged") return `${reader.path} at offset ${read.offset}: ${read.detail}`;
    const failure = read.kind === "end" ? writer.finish() : writer.push(read.bytes);
    if (failure !== undefined) {
      return `${reader.path}: the content is not a snapshot (${failure.kind})`;
    }
    if (read.kind === "end") return null;
    if (parts.timer.now() < sliceEnd) continue;
    await new Promise<void>((resolve) => parts.timer.soon(resolve));
    sliceEnd = parts.timer.now() + SLICE_MILLIS;
  }
}
