/** Tests of `--storage-version`, with three members that an earlier release has started. */
import assert from "node:assert/strict";
import type { Store } from "../../../store/mod.ts";
import { storeProgramOf } from "../../system/releases.ts";
import { Group } from "../../system/store/group.ts";
import { MemberProcess, withDirectory } from "../../system/store/member_process.ts";
import { systemTest } from "../../system/tools.ts";
import { untilPasses } from "../../until.ts";

const key = new TextEncoder().encode("pod");
const NOISE = Uint8Array.from({ length: 8_000 }, (_, i) => Math.imul(i * i, 0x9e3779b1) >>> 24);
const valueAt = (revision: number) => NOISE.with(100, revision);
const DONE = "every member has the storage version";

/** Writes the next revisions of the only key; a write that lacks a response is repeated. */
async function update(store: Store, from: number, count: number): Promise<number> {
  for (let revision = from; revision < from + count; revision++) {
    await untilPasses(async () => {
      const { kind } = await store.txn({
        kind: "txn",
        compare: [{ key, target: "mod", result: "equal", value: revision === 1 ? 0 : revision }],
        success: [{ kind: "put", key, value: valueAt(revision + 1) }],
        failure: [{ kind: "range", key }],
      });
      assert.equal(kind, "txn");
    });
  }
  return from + count;
}

async function assertHistory(store: Store, last: number): Promise<void> {
  for (let revision = 2; revision <= last; revision++) {
    await untilPasses(async () => {
      const found = await store.range({ kind: "range", key, revision });
      assert.deepEqual(found.kind === "range" && found.kvs[0].value, valueAt(revision));
    });
  }
}

systemTest(
  "deltas start when all members can read them, and the way back restores the earlier release",
  ["etcdctl-3.5"],
  () =>
    withDirectory(async (directory) => {
      const earlier = await storeProgramOf("0.2.0", directory);
      const group = await Group.start({ directory, program: earlier });
      const replace = async (i: number, program: string | undefined, ...more: string[]) => {
        await group.members[i].kill();
        const { flags = [], ...options } = group.memberOptions[i];
        const changed = { ...options, program, flags: [...flags, ...more] };
        return group.members[i] = new MemberProcess(changed);
      };
      const logs = (member: MemberProcess, text: string) =>
        member.until(text, () => member.log.includes(text));
      const through = async <T>(i: number, use: (store: Store) => Promise<T>) => {
        const store = await group.connect((await group.members[i].healthy()).url);
        return await use(store).finally(() => store.close());
      };
      try {
        let last = await through(0, (store) => update(store, 1, 3));
        const first = await replace(0, undefined, "--storage-version", "2");
        await logs(first, '"version":2,"members":[');
        last = await through(0, (store) => update(store, last, 3));
        await through(1, (store) => assertHistory(store, last));
        await (await replace(1, undefined)).healthy();
        assert(!first.log.includes(DONE));
        await replace(2, undefined);
        await logs(first, DONE);
        last = await through(2, (store) => update(store, last, 10));
        await through(1, (store) => assertHistory(store, last));

        const tooEarly = await replace(1, earlier);
        assert.equal((await tooEarly.exited).code, 1);
        assert.match(tooEarly.log, /format version 2 is not 1/);

        await logs(await replace(1, undefined, "--storage-version", "1"), DONE);
        for (const i of [0, 1, 2]) {
          await replace(i, earlier);
          last = await through(i, (store) => update(store, last, 1));
          await through(i, (store) => assertHistory(store, last));
        }
      } finally {
        await group.stop();
      }
    }),
);
