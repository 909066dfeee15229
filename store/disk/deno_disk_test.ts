/** Tests on the real disk. */
import { deepEqual, equal } from "node:assert/strict";
import { createDenoDisk, SyncPace } from "./deno_disk.ts";
import { createWal } from "./wal.ts";
import { openWal } from "./wal_open.ts";

const options = { segmentBytes: 64 * 1024, newSalt: () => 5 };

Deno.test("the log works on this machine's disk, with private files", async () => {
  const directory = Deno.makeTempDirSync();
  try {
    const disk = createDenoDisk();
    const identity = { clusterId: 1n, memberId: 2n };
    const wal = await createWal(disk, directory, { identity, options });
    for (let index = 1; index <= 200; index++) {
      const data = new Uint8Array(1000).fill(index);
      const entries = [{ term: 1, index, kind: "normal" as const, data }];
      equal(await wal.append({ hardState: null, entries, marker: null }), "durable");
    }
    wal.close();
    const result = await openWal(disk, directory, options);
    if (result.kind !== "opened") throw new Error(result.detail);
    equal(result.contents.entries.length, 200);
    deepEqual(result.contents.entries[77].data, new Uint8Array(1000).fill(78));
    result.wal.close();
    for (const name of disk.list(directory)) {
      equal((Deno.statSync(`${directory}/${name}`).mode ?? 0) & 0o777, 0o600);
    }
    equal(disk.freeBytes(directory) > 0, true);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("a directory can't be locked while its owner runs, but can after it has exited", async () => {
  const directory = Deno.makeTempDirSync();
  try {
    const script = `import { createDenoDisk, SyncPace } from "${
      import.meta.resolve("./deno_disk.ts")
    }";
      const held = createDenoDisk().lock("${directory}");
      console.log(held === null ? "refused" : "locked");
      await new Response(Deno.stdin.readable).text();`;
    const child = new Deno.Command(Deno.execPath(), {
      args: ["eval", "--no-lock", script],
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    const reader = child.stdout.getReader();
    equal(new TextDecoder().decode((await reader.read()).value).trim(), "locked");
    equal(createDenoDisk().lock(directory), null);
    await child.stdin.close();
    await child.status;
    await reader.cancel();
    const release = createDenoDisk().lock(directory);
    equal(typeof release, "function");
    release?.();
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("the log opens new segments while the process has too many open files", async () => {
  const directory = Deno.makeTempDirSync();
  try {
    const script = `
      import { createDenoDisk } from "${import.meta.resolve("./deno_disk.ts")}";
      import { createWal } from "${import.meta.resolve("./wal.ts")}";
      const disk = createDenoDisk();
      const unlock = disk.lock("${directory}");
      const identity = { clusterId: 1n, memberId: 2n };
      const options = { segmentBytes: 64 * 1024, newSalt: () => 5 };
      const wal = await createWal(disk, "${directory}", { identity, options });
      // As in every server; the runtime opens files for its first one.
      Deno.addSignalListener("SIGTERM", () => {});
      const taken = [];
      try {
        for (;;) taken.push(Deno.openSync("/dev/null"));
      } catch (error) {
        console.log(error.code);
      }
      for (let index = 1; index <= 1000; index++) {
        const entries = [{ term: 1, index, kind: "normal", data: new Uint8Array(1000) }];
        await wal.append({ hardState: null, entries, marker: null });
      }
      console.log(wal.segmentCount, disk.list("${directory}").length);
      for (const file of taken) file.close();
      wal.close();
      unlock();
      Deno.exit(0);`;
    const command = `ulimit -n 100; exec "$0" eval --no-lock "$1"`;
    const { stdout, stderr } = await new Deno.Command("sh", {
      args: ["-c", command, Deno.execPath(), script],
    }).output();
    const text = new TextDecoder().decode(stdout);
    equal(text, "EMFILE\n16 19\n", new TextDecoder().decode(stderr));
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});

function fakePace() {
  const time = { now: 0 };
  const pace = new SyncPace(() => time.now);
  const syncs = (count: number, millis: number) => {
    for (let i = 0; i < count; i++) pace.run(() => void (time.now += millis));
  };
  const inBackground = (millis: number) =>
    pace.follow(Promise.resolve().then(() => void (time.now += millis)));
  return { inBackground, pace, syncs, time };
}

Deno.test("syncs leave the thread while the disk is slow, and return when it is fast", async () => {
  const { inBackground, pace, syncs, time } = fakePace();
  syncs(7, 5);
  equal(pace.onThread, true);
  syncs(1, 0.2);
  syncs(7, 5);
  equal(pace.onThread, true, "a quick one in between starts the count again");
  syncs(1, 5);
  await inBackground(5);
  equal(pace.onThread, false);
  time.now += 1_000;
  equal(pace.onThread, true, "a trial");
  syncs(1, 5);
  await inBackground(5);
  equal(pace.onThread, false, "one slow trial is enough");
  time.now += 1_000;
  syncs(1, 0.2);
  equal(pace.onThread, true);
});

Deno.test("a disk with syncs of 100 ms blocks the thread only once", async () => {
  const { inBackground, pace, syncs } = fakePace();
  syncs(1, 100);
  for (let i = 0; i < 50; i++) {
    equal(pace.onThread, false);
    await inBackground(100);
  }
  await inBackground(1);
  equal(pace.onThread, true);
});

Deno.test("a large file that no longer exists counts as removed", async () => {
  const directory = await Deno.makeTempDir();
  const disk = createDenoDisk();
  await disk.removeLarge(`${directory}/gone`);
  await Deno.remove(directory);
});
