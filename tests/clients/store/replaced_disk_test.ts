/**
 * Tests of members that lost data and start again with their old flags: no acknowledged write is
 * lost.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { systemTest } from "../../system/tools.ts";
import { Group, Load } from "../../system/store/group.ts";
import { MemberProcess, startAlone, withDirectory } from "../../system/store/member_process.ts";

const BOOTSTRAPPED =
  /store: .*member [0-9a-f]+ has already been bootstrapped.*--initial-cluster-state existing/;

systemTest(
  "a member with a new disk is rejected, and rejoins as a new member",
  ["etcdctl-3.5"],
  () =>
    withDirectory(async (directory) => {
      const group = await Group.start({ directory });
      try {
        const load = new Load(group);
        await load.more(100);
        await group.members[2].kill();
        await load.more(100);
        await Promise.all([group.members[0].kill(), group.members[1].kill()]);
        await Deno.remove(group.memberOptions[1].dataDir, { recursive: true });
        const replaced = group.restart(1);
        group.restart(2);
        assert.equal((await replaced.exited).code, 1);
        assert.match(replaced.log, BOOTSTRAPPED);
        await group.restart(0).healthy();

        const etcdctl = group.etcdctl(0);
        const { dataDir, peerPort } = group.memberOptions[1];
        const id = /([0-9a-f]+), started, b,/.exec(await etcdctl.ok(["member", "list"]))![1];
        await etcdctl.ok(["member", "remove", id]);
        await etcdctl.ok(["member", "add", "b", `--peer-urls=http://127.0.0.1:${peerPort}`]);
        await Deno.remove(dataDir, { recursive: true });
        const existing = ["--initial-cluster-state", "existing"];
        const { flags = [] } = group.memberOptions[1];
        const joining = { ...group.memberOptions[1], flags: [...flags, ...existing] };
        group.members[1] = await new MemberProcess(joining).healthy();
        assert(await load.finish() > 100);

        // Its disk is replaced once more, and it starts again as it was started last.
        await group.members[1].kill();
        await Deno.remove(dataDir, { recursive: true });
        const again = new MemberProcess(joining);
        assert.equal((await again.exited).code, 1);
        assert.match(again.log, BOOTSTRAPPED);
      } finally {
        await group.stop();
      }
    }),
);

systemTest(
  "a store without its log directory reports the path, and keeps its snapshots",
  [],
  () =>
    withDirectory(async (directory) => {
      const dataDir = join(directory, "data");
      const member = await startAlone("balsa", dataDir);
      assert.equal(await member.stop(), 0);
      await Deno.remove(join(dataDir, "log"), { recursive: true });
      const again = new MemberProcess({ ...member.options });
      assert.equal((await again.exited).code, 1);
      assert.match(
        again.log,
        /data\/log is missing or empty, yet \S+snapshots has data .*put the log back/,
      );
      assert.equal([...Deno.readDirSync(join(dataDir, "snapshots"))].length, 1);
    }),
);
