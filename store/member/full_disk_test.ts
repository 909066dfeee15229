/** Tests of three members over loopback TCP, of which some have a full disk. */
import assert from "node:assert/strict";
import { FakeDisk } from "../../tests/fakes/disk.ts";
import { freePorts, isCaughtUp, put, startMember } from "../../tests/support/store_members.ts";
import { until } from "../../tests/until.ts";
import { denoDeps } from "../deno_runtime.ts";
import { EtcdApi } from "./etcd/etcd_api.ts";

/** Long enough that a loaded machine causes no election and no timeout. */
const OPTIONS = {
  electionTimeoutMillis: 1_000,
  requestTimeoutMillis: 10_000,
  snapshotCount: 1e6,
  segmentBytes: 16 * 1024 * 1024,
};
const LONG_KEY = "k".repeat(30_000);

/** @param othersFreeBytes of the two disks that are not full */
async function withFullFollower(othersFreeBytes: number) {
  const ports = freePorts(3);
  const disks = ports.map(() => new FakeDisk());
  const members = await Promise.all(disks.map((disk, i) => startMember(i, ports, disk, OPTIONS)));
  await until(() => members.every(({ member }) => member.machine.storageVersion === 2));
  const leading = members.findIndex(({ member }) => member.isServingLeader);
  const following = (leading + 1) % 3;
  const [leader, full, disk] = [members[leading], members[following], disks[following]];
  // The first write of a storage version begins a segment.
  await put(full, "first");
  for (const one of disks) one.capacityBytes = one.usedBytes + (one === disk ? 0 : othersFreeBytes);
  while (full.member.diskProblem === null) await put(full, LONG_KEY);
  return {
    leader,
    full,
    disk,
    disks,
    async [Symbol.asyncDispose]() {
      await Promise.all(members.map((one) => one.close()));
    },
  };
}

Deno.test("a member with a full disk accepts writes, and is withdrawn when it can't", async () => {
  await using cluster = await withFullFollower(Infinity);
  const { disk, full, leader } = cluster;
  const api = new EtcdApi(full, { ...denoDeps().timer, every: () => () => {} });
  await until(async () => (await put(full, "accepted")).kind === "put");
  const changes: boolean[] = [];
  api.whenAvailabilityChanges(() => changes.push(api.isAvailable));
  while (!full.member.waitsForSpace) await put(leader, LONG_KEY);
  await until(() => !api.isAvailable);
  disk.capacityBytes = Infinity;
  await until(() => api.isAvailable);
  assert.ok(isCaughtUp(full, leader));
  assert.deepEqual(changes, [true, false, true]);
});

Deno.test("a member with a full disk rejects writes if the others have little space", async () => {
  await using cluster = await withFullFollower(64 * 1024 * 1024);
  const { disks, full } = cluster;
  let queries = 0;
  for (const disk of disks.filter((one) => one !== cluster.disk)) {
    const freeBytes = disk.freeBytes.bind(disk);
    disk.freeBytes = () => (queries++, freeBytes());
  }
  await until(() => queries >= 6);
  assert.equal((await put(full, "rejected")).kind, "noSpace");
});
