/** Tests of large values and their deltas in the files of all releases, and in a mixed cluster. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { run } from "../../../agents/package/files.ts";
import type { LocalStore } from "../../../store/member/local_store.ts";
import * as current from "../../../store/mod.ts";
import { projectRoot } from "../../source_tree.ts";
import { ALL_PODS, podUpdate, podValue } from "../../support/pod_values.ts";
import { COMMITS } from "../../system/releases.ts";
import { Group } from "../../system/store/group.ts";
import { MemberProcess, pause, withDirectory } from "../../system/store/member_process.ts";
import { systemTest } from "../../system/tools.ts";
import { until, untilPasses } from "../../until.ts";

const LENGTHS = [100, 900, 3_000, 17_000];

/** @returns the directory `store` of a commit */
async function unpackStore(commit: string, directory: string): Promise<string> {
  const tarball = join(directory, "store.tar");
  await run(["git", "archive", "-o", tarball, commit, "store"], projectRoot());
  await run(["tar", "-xf", tarball], directory);
  return join(directory, "store");
}

/** The pods are written round-robin, so a revision has one possible write, which can be repeated. */
function write(store: current.Store, revision: number) {
  const [pod, version] = [(revision - 2) % 4, (revision + 2) >> 2];
  const value = podValue(pod, version, LENGTHS[pod]);
  return store.txn(podUpdate(pod, version === 1 ? 0 : revision - 4, value));
}

async function assertHistory(store: current.Store, last: number): Promise<void> {
  for (let version = 1; 4 * version < last; version++) {
    const found = await store.range({ ...ALL_PODS, revision: 4 * version + 1 });
    assert.deepEqual(
      found.kind === "range" && found.kvs.map(({ value }) => new Uint8Array(value)),
      LENGTHS.map((length, pod) => podValue(pod, version, length)),
    );
  }
}

for (const [release, commit] of Object.entries(COMMITS)) {
  systemTest(
    `${release} and this release read each other's large values and snapshots`,
    [],
    () =>
      withDirectory(async (directory) => {
        const earlier: typeof current = await import(
          `${await unpackStore(commit, directory)}/mod.ts`
        );
        const options = {
          dataDirectory: join(directory, "data"),
          segmentBytes: 65_536,
          snapshotLogBytes: 20_000,
        };
        let last = 1;
        for (const code of [earlier, current, earlier]) {
          let snapshots = 0;
          const log = (_: string, message: string) => message === "snapshot written" && snapshots++;
          const deps = { ...code.denoDeps(), log };
          const served = code === current ? await current.openServedStore(options, [], deps) : null;
          const store = served?.store ?? await code.openStore(options, deps);
          try {
            await assertHistory(store, last);
            for (const end = last + 60; last < end;) {
              assert.equal((await write(store, ++last)).kind, "txn");
            }
            if (last === 61) {
              await until(() => snapshots > 0);
            }
            if (served === null) continue;
            assert.equal((await served.group.releaseFiles()).kind, "released");
            await assertHistory(store, last);
            // Only deltas are still in memory, and the snapshot has them as such.
            const { large } = (store as LocalStore).member.machine.state.kv.history;
            assert.deepEqual([large.bufferBytes, large.storedBytes > 0], [0, release >= "1.0.0"]);
          } finally {
            await store.close();
          }
        }
      }),
  );
}

systemTest("three members go from 1.0.0 to this release and back under writes, with equal hashes", [
  "etcdctl-3.5",
], () =>
  withDirectory(async (directory) => {
    const earlier = join(await unpackStore(COMMITS["1.0.0"], directory), "server.ts");
    const group = await Group.start({
      directory,
      program: earlier,
      flags: ["--snapshot-count", "20"],
    });
    await using stack = new AsyncDisposableStack();
    stack.defer(() => group.stop());
    const stores = await Promise.all(group.urls.map((url) => group.connect(url)));
    for (const store of stores) stack.defer(() => store.close());
    let [last, down, isOver] = [1, -1, false];
    const writing = (async () => {
      for (let i = 0; !isOver; i = (i + 1) % 3, await pause(10)) {
        if (i !== down && (await write(stores[i], last + 1)).kind === "txn") last++;
      }
    })();
    const stopWriting = () => (isOver = true, writing);
    stack.defer(stopWriting);
    const assertEqualHashes = async () => {
      const revision = last + 40;
      await until(() => last >= revision);
      const args = ["endpoint", "hashkv", "--rev", `${revision}`, "-w", "json"];
      const hashes = (await untilPasses(() => group.etcdctl().ok(args))).match(/"hash":\d+/g)!;
      assert.deepEqual(hashes, [hashes[0], hashes[0], hashes[0]]);
    };
    await assertEqualHashes();
    for (const program of [undefined, earlier]) {
      for (const i of [0, 1, 2]) {
        await group.members[down = i].kill();
        group.members[i] = new MemberProcess({ ...group.memberOptions[i], program });
        await group.members[i].healthy();
        down = -1;
        await assertEqualHashes();
      }
    }
    await stopWriting();
    await untilPasses(() => assertHistory(stores[0], last));
  }));
