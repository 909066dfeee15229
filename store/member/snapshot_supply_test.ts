/** Tests of a leader that can't send its snapshot to a member that needs it, over loopback TCP. */
import assert from "node:assert/strict";
import { FakeDisk, FakeDiskBroken, FakeDiskFull } from "../../tests/fakes/disk.ts";
import { freePorts, isCaughtUp, put, startMember } from "../../tests/support/store_members.ts";
import { until } from "../../tests/until.ts";
import type { Log } from "../interfaces.ts";
import type { OpenedMember } from "./open.ts";

/** Long enough that a loaded machine causes no election. */
const OPTIONS = { electionTimeoutMillis: 1_000, snapshotCount: 1e6, snapshotLogBytes: 20_000 };

/** Three members, of which one has stopped and lacks entries that the others have dropped. */
async function withLaggingMember() {
  const ports = freePorts(3);
  const disks = ports.map(() => new FakeDisk());
  const logs = ports.map((): string[] => []);
  const start = (i: number) => {
    const log: Log = (_, message, fields) => logs[i].push(`${message} ${Deno.inspect(fields)}`);
    return startMember(i, ports, disks[i], OPTIONS, log);
  };
  const members: OpenedMember[] = await Promise.all([0, 1, 2].map(start));
  await until(() => members.every(({ member }) => member.machine.storageVersion === 2));
  const leader = members.findIndex(({ member }) => member.isServingLeader);
  const lagging = (leader + 1) % 3;
  await members[lagging].close();
  for (let i = 0; i < 40; i++) await put(members[leader], `KEY${i}`);
  await until(() => members[leader].member.raft.firstIndex > 20);
  return {
    disk: disks[leader],
    leaderLog: () => logs[leader].join("\n"),
    laggingLog: () => logs[lagging].join("\n"),
    leader: members[leader],
    async catchUp() {
      members[lagging] = await start(lagging);
      await until(() => isCaughtUp(members[lagging], members[leader]));
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(members.map((one) => one.close()));
    },
  };
}

/** Calls `spoil` when the first snapshot is opened for sending. */
function onTransfer(disk: FakeDisk, spoil: (path: string) => void): void {
  const open = disk.open.bind(disk);
  disk.open = (path, flags: { create: boolean; readOnly?: boolean }) => {
    if (!path.endsWith(".snap") || flags.readOnly) return open(path, flags);
    disk.open = open;
    spoil(path);
    return disk.open(path, flags);
  };
}

const SPOILERS: Record<string, (disk: FakeDisk, path: string) => void> = {
  damaged: (disk, path) => disk.damage(path, (bytes) => bytes[40] ^= 1),
  deleted: (disk, path) => disk.remove(path),
  unreadable: (disk, spoiled) => {
    const open = disk.open.bind(disk);
    const readAt = () => {
      throw new FakeDiskBroken();
    };
    disk.open = (path, flags) => ({ ...open(path, flags), ...path === spoiled && { readAt } });
  },
};

for (const [name, spoil] of Object.entries(SPOILERS)) {
  Deno.test(`an idle leader replaces a snapshot that is ${name}`, async () => {
    await using cluster = await withLaggingMember();
    onTransfer(cluster.disk, (path) => spoil(cluster.disk, path));
    await cluster.catchUp();
    assert.match(cluster.leaderLog(), /damaged or unreadable; writing a new one [^]*\.snap/);
    if (name !== "damaged") return;
    const sender = cluster.leader.member.id.toString(16);
    assert.match(cluster.laggingLog(), new RegExp(`snapshot is damaged[^]*${sender}[^]*check the`));
  });
}

Deno.test("a leader without space for a snapshot transfers its leadership", async () => {
  await using cluster = await withLaggingMember();
  const open = cluster.disk.open.bind(cluster.disk);
  cluster.disk.open = (path, flags) => {
    if (path.endsWith(".snap.tmp")) throw new FakeDiskFull();
    return open(path, flags);
  };
  // The last snapshot is then too old.
  for (let i = 0; i < 20; i++) await put(cluster.leader, `later${i}`);
  await cluster.catchUp();
  assert.match(cluster.leaderLog(), /another member needs; transferring the leadership/);
  assert.equal(cluster.leader.member.raft.role, "follower");
});
