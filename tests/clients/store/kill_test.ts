/**
 * Tests of kill -9 under load, repeated, and of writes that are torn on purpose: no acknowledged
 * write is lost.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Store } from "../../../store/mod.ts";
import { freePort } from "../../free_port.ts";
import { systemTest } from "../../system/tools.ts";
import { connect, MemberProcess, pause, withDirectory } from "../../system/store/member_process.ts";
import { scaled } from "../../scale.ts";
import { until } from "../../until.ts";

const ROUNDS = scaled(50);
const LOAD_MILLIS = 300;
const WRITERS = 16;

const bytes = (text: string) => new TextEncoder().encode(text);

interface Acknowledged {
  readonly key: string;
  readonly value: string;
  readonly revision: number;
}

/** Writes as fast as the store responds, until `isOver` or an error. */
async function write(
  store: Store,
  prefix: string,
  { isOver, acknowledged }: { isOver: () => boolean; acknowledged: Acknowledged[] },
): Promise<void> {
  for (let i = 0; !isOver(); i++) {
    const key = `${prefix}/${i % 40}`;
    // The longer ones are read from the files.
    const value = `${prefix}-${i}`.padEnd(i % 7 === 0 ? 400 : 0, "x");
    const response = await store.put({ kind: "put", key: bytes(key), value: bytes(value) });
    if (response.kind !== "put") return;
    acknowledged.push({ key, value, revision: response.revision });
  }
}

/** Every key holds its last acknowledged value, or one written after it. */
async function checkAllThere(store: Store, acknowledged: readonly Acknowledged[]): Promise<void> {
  const last = new Map(acknowledged.map((one) => [one.key, one]));
  const response = await store.range({ kind: "range", key: bytes("r"), rangeEnd: bytes("s") });
  assert(response.kind === "range", response.kind);
  const decoder = new TextDecoder();
  const found = new Map(
    response.kvs.map((kv) => [decoder.decode(kv.key), { ...kv, value: decoder.decode(kv.value) }]),
  );
  for (const { key, value, revision } of last.values()) {
    const kv = found.get(key);
    assert(kv !== undefined, `${key} is gone`);
    if (kv.modRevision === revision) assert.equal(kv.value, value);
    else assert(kv.modRevision > revision, `${key} went back to ${kv.modRevision}`);
  }
  const highest = acknowledged.at(-1)?.revision ?? 0;
  assert(response.revision >= highest, `revision ${response.revision} after ${highest}`);
}

systemTest(
  `a member that is killed ${ROUNDS} times under load loses no acknowledged write`,
  [],
  () =>
    withDirectory(async (directory) => {
      const options = {
        kind: "balsa" as const,
        dataDir: join(directory, "data"),
        clientPort: freePort(),
        peerPort: freePort(),
        flags: ["--snapshot-count", "40"],
      };
      const acknowledged: Acknowledged[] = [];
      for (let round = 0; round < ROUNDS; round++) {
        const member = await new MemberProcess(options).healthy();
        const store = await connect(member.url);
        await checkAllThere(store, acknowledged);
        let isOver = false;
        const writers = Array.from(
          { length: WRITERS },
          (_, i) => write(store, `r${round}/${i}`, { isOver: () => isOver, acknowledged }),
        );
        const goal = acknowledged.length + WRITERS;
        await until(() => acknowledged.length > goal);
        await pause(LOAD_MILLIS);
        await member.kill();
        isOver = true;
        await store.close();
        await Promise.all(writers);
        // Every few rounds the write that the kill cut is torn further by hand.
        if (round % 5 === 4) {
          // A calm stop first: two torn writes in a row are no state that a power cut leaves.
          const calm = await new MemberProcess(options).healthy();
          assert.equal(await calm.stop(), 0);
          await tearTail(options.dataDir);
        }
      }
      const member = await new MemberProcess(options).healthy();
      const store = await connect(member.url);
      await checkAllThere(store, acknowledged);
      await store.close();
      assert.equal(await member.stop(), 0);
      assert(acknowledged.length > ROUNDS * WRITERS, `only ${acknowledged.length} writes`);
    }),
);

/**
 * Adds a write whose first sector is missing, as a power cut in the middle of it leaves. A frame
 * that starts at a sector boundary can't be torn this way: its header is written completely or not
 * at all.
 */
async function tearTail(dataDir: string): Promise<void> {
  const logDirectory = join(dataDir, "log");
  const names = [...Deno.readDirSync(logDirectory)].map(({ name }) => name).filter((name) =>
    name.endsWith(".wal")
  ).sort();
  const path = join(logDirectory, names.at(-1)!);
  const content = await Deno.readFile(path);
  let end = content.length;
  while (end > 0 && content[end - 1] === 0) end--;
  const file = await Deno.open(path, { write: true });
  // The next frame begins at a multiple of 8.
  const next = Math.ceil(end / 8) * 8;
  const start = (Math.floor(next / 512) + 1) * 512;
  await file.seek(start, Deno.SeekMode.Start);
  await file.write(content.slice(0, 24));
  file.close();
}

systemTest(
  "a corrupt record within the log prevents the start, and is reported with file and offset",
  [],
  () =>
    withDirectory(async (directory) => {
      const dataDir = join(directory, "data");
      const options = {
        kind: "balsa" as const,
        dataDir,
        clientPort: freePort(),
        peerPort: freePort(),
      };
      const member = await new MemberProcess(options).healthy();
      const store = await connect(member.url);
      for (let i = 0; i < 50; i++) {
        await store.put({ kind: "put", key: bytes(`r${i}`), value: bytes("x".repeat(600)) });
      }
      await store.close();
      await member.kill();
      const logDirectory = join(dataDir, "log");
      const name = Array.from(Deno.readDirSync(logDirectory), (entry) => entry.name)
        .find((one) => one.endsWith(".wal"))!;
      const file = await Deno.open(join(logDirectory, name), { read: true, write: true });
      await file.seek(8 * 1024, Deno.SeekMode.Start);
      await file.write(bytes("a stray write"));
      file.close();
      const again = new MemberProcess(options);
      assert.equal((await again.exited).code, 1);
      assert.match(again.log, /the log is damaged: \S+\.wal at offset \d+: /);
    }),
);
