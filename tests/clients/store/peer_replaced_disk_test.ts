/** Members that lost their data or run on an old copy of it, over loopback TCP. */
import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { FakeDisk } from "../../fakes/disk.ts";
import { freePorts, isCaughtUp, NAMES, put, startMember } from "../../support/store_members.ts";
import type { OpenedMember } from "../../../store/member/open.ts";
import { until } from "../../until.ts";

/** Three members that know each other's client URLs, so that all have taken part. */
async function startGroup(ports: readonly number[], disks: readonly FakeDisk[]) {
  const members = await Promise.all(disks.map((disk, i) => startMember(i, ports, disk)));
  await until(() =>
    members.every(({ member }) =>
      member.membership.list().every((one) => one.clientUrls.length > 0)
    )
  );
  return members;
}

const closeAll = (members: readonly OpenedMember[]) =>
  Promise.all(members.map((one) => one.close()));

Deno.test("a member whose disk was replaced does not vote again, and no write is lost", async () => {
  const ports = freePorts(3);
  const disks = NAMES.map(() => new FakeDisk());
  const [a, b, c] = await startGroup(ports, disks);
  await c.close();
  for (let i = 0; i < 20; i++) equal((await put(a, `k${i}`)).kind, "put");
  await closeAll([a, b]);

  // It starts before other members can report that it is not new.
  const replaced = await startMember(1, ports, new FakeDisk());
  const behind = await startMember(2, ports, disks[2]);
  const error = await replaced.member.failed;
  match(
    error.message,
    /member [0-9a-f]+ has already been bootstrapped.*delete \/data.*add the member/,
  );
  equal(error.kind, "data");
  await replaced.close();
  ok(!behind.member.isServingLeader, "a minority elected a leader");
  await rejects(startMember(1, ports, new FakeDisk()), /has already been bootstrapped/);

  const first = await startMember(0, ports, disks[0]);
  await until(() =>
    behind.member.raft.leader !== 0n && isCaughtUp(first, behind) &&
    behind.member.machine.size().keyCount === 20
  );
  await closeAll([first, behind]);
});

Deno.test("members of a new group start one after the other, also after a start that was cut off", async () => {
  const ports = freePorts(3);
  const disks = NAMES.map(() => new FakeDisk());
  const alone = await startMember(0, ports, disks[0]);
  equal((await put(alone, "early")).kind, "noLeader");
  await alone.close();
  const a = await startMember(0, ports, disks[0]);
  const b = await startMember(1, ports, disks[1]);
  await until(() => a.member.isServingLeader || b.member.isServingLeader);
  equal((await put(a, "k")).kind, "put");
  const c = await startMember(2, ports, disks[2]);
  await until(() => isCaughtUp(a, c));
  await closeAll([a, b, c]);
});

Deno.test("a member that committed more than the leader's log holds stops, and an alarm names it", async () => {
  const ports = freePorts(3);
  const disks = NAMES.map(() => new FakeDisk());
  const group = await startGroup(ports, disks);
  await until(() => isCaughtUp(group[0], group[1]) && isCaughtUp(group[1], group[2]));
  const old = disks.slice(1).map((disk) => disk.crash(() => true));
  for (let i = 0; i < 20; i++) equal((await put(group[0], `k${i}`)).kind, "put");
  await until(() => isCaughtUp(group[0], group[1]) && isCaughtUp(group[1], group[2]));
  await closeAll(group);

  const b = await startMember(1, ports, old[0]);
  const c = await startMember(2, ports, old[1]);
  await until(() => b.member.isServingLeader || c.member.isServingLeader);
  const ahead = await startMember(0, ports, disks[0]);
  const error = await ahead.member.failed;
  equal(error.kind, "data");
  match(error.message, /^the cluster lost acknowledged writes that \/data holds: .*committed here/);
  const alarms = [{ memberId: ahead.member.id, alarm: "corrupt" }];
  await until(() => b.member.machine.alarms("none").length > 0);
  deepEqual(b.member.machine.alarms("none"), alarms);
  await closeAll([ahead, b, c]);
});

Deno.test("a member that once began alone does not begin again beside the members it gained", async () => {
  const ports = freePorts(3);
  const nameOf = (i: number) => ({ name: NAMES[i], peerUrls: [`http://127.0.0.1:${ports[i]}`] });
  const alone = { initialCluster: [nameOf(0)], strictReconfigCheck: false };
  const first = await startMember(0, ports, new FakeDisk(), alone);
  const joined: OpenedMember[] = [];
  for (const i of [1, 2]) {
    const add = { ask: "memberAdd", peerUrls: nameOf(i).peerUrls, isLearner: false } as const;
    await until(async () => (await first.cluster.change(add)).kind === "changed", 5);
    const options = {
      initialCluster: [nameOf(0), nameOf(i)],
      initialClusterState: "existing",
    } as const;
    joined.push(await startMember(i, ports, new FakeDisk(), options));
    await until(() => isCaughtUp(first, joined.at(-1)!));
  }
  for (let i = 0; i < 5; i++) equal((await put(joined[0], `k${i}`)).kind, "put");
  await first.close();
  await until(() => joined.some(({ member }) => member.isServingLeader));

  const again = await startMember(0, ports, new FakeDisk(), alone);
  const { kind, message } = await again.member.failed;
  equal(kind, "data");
  match(message, /^\/data lacks data that this member acknowledged.*remove this member/);
  deepEqual(joined[0].member.machine.alarms("none"), []);
  equal((await put(joined[0], "later")).kind, "put");
  await closeAll([again, ...joined]);
});
