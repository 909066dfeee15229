/** Tests of the audit log's file while other programs move, delete, truncate or replace it. */
import assert from "node:assert/strict";
import { HandClock } from "../../../tests/fakes/api_server.ts";
import { AuditEvent } from "../requests/event.ts";
import { openAuditLog } from "./log_file.ts";

interface Fixture {
  readonly root: string;
  readonly path: string;
  readonly clock: HandClock;
  readonly logged: string[];
  /** Writes an event of 0.4 MB, so that two fit into a file, and asserts that it is stored. */
  readonly write: (id: string) => Promise<void>;
  readonly close: () => Promise<void>;
}

async function withLog(
  run: (fixture: Fixture) => Promise<void>,
  { name = "audit.log", mode = 0, isCompressed = false } = {},
): Promise<void> {
  const root = await Deno.makeTempDir();
  const path = `${root}/logs/${name}`;
  if (mode !== 0) {
    await Deno.mkdir(`${root}/logs`);
    await Deno.writeTextFile(path, "");
    await Deno.chmod(path, mode);
  }
  const clock = new HandClock();
  const logged: string[] = [];
  const sink = await openAuditLog(
    { path, maxSizeMegabytes: 1, maxAgeDays: 0, maxBackups: 0, isCompressed },
    { clock, log: (_level, message) => void logged.push(message) },
  );
  const write = async (auditID: string) => {
    const before = sink.written;
    clock.advance(1000);
    const request = { requestURI: "/".repeat(400_000), verb: "get", requestReceivedTimestamp: "" };
    const members = { auditID, stage: "RequestReceived" as const, user: {}, sourceIPs: [] };
    await sink.write(new AuditEvent({ ...members, ...request }, "", false));
    assert.equal(sink.written, before + 1, auditID);
  };
  try {
    await run({ root, path, clock, logged, write, close: () => sink.close() });
  } finally {
    await sink.close();
    await Deno.remove(root, { recursive: true });
  }
}

function idsIn(path: string): string[] {
  return Deno.readTextFileSync(path).trim().split("\n").map((line) => JSON.parse(line).auditID);
}

const filesIn = (root: string) =>
  [...Deno.readDirSync(`${root}/logs`)].map(({ name }) => `${root}/logs/${name}`).sort();
const modeOf = (path: string) => Deno.statSync(path).mode! & 0o777;

const CHANGES: Readonly<Record<string, (fixture: Fixture) => Promise<void>>> = {
  "is moved": ({ path, root }) => Deno.rename(path, `${root}/archive`),
  "is deleted": ({ path }) => Deno.remove(path),
  "is truncated": ({ path }) => Deno.truncate(path),
  "is replaced": async ({ path, root }) => {
    await Deno.writeTextFile(`${root}/new`, "", { mode: 0o600 });
    await Deno.rename(`${root}/new`, path);
  },
  "loses its directory": ({ root }) => Deno.remove(`${root}/logs`, { recursive: true }),
};

for (const [what, change] of Object.entries(CHANGES)) {
  Deno.test(`audit log: after the file ${what}, events go to its path and it is rotated in time`, () =>
    withLog(async (fixture) => {
      const { logged, path, root, write } = fixture;
      for (const id of ["a", "b"]) await write(id);
      await change(fixture);
      for (const id of ["c", "d", "e"]) await write(id);
      assert.deepEqual(filesIn(root).map(idsIn), [["c", "d"], ["e"]]);
      assert.equal(modeOf(path), 0o600);
      assert.deepEqual(logged, []);
    }));
}

Deno.test("audit log: events go to the moved file while no new one can be created", () =>
  withLog(async ({ logged, path, root, write }) => {
    await Deno.rename(path, `${root}/archive`);
    await Deno.mkdir(path);
    await write("a");
    assert.match(logged.join(), /writing to the moved file/);
    await Deno.remove(path);
    await write("b");
    assert.deepEqual([`${root}/archive`, path].map(idsIn), [["a"], ["b"]]);
  }));

Deno.test("audit log: a file that can't be rotated grows, with an error each minute", () =>
  withLog(async ({ clock, logged, path, write }) => {
    for (const id of "abcd") await write(id);
    assert.deepEqual(logged, ["failed to rotate the audit log; it exceeds its maximum size"]);
    clock.advance(60_000);
    await write("e");
    assert.equal(logged.length, 2);
    assert.deepEqual(idsIn(path), [..."abcde"]);
    // The name of a rotated file would be too long.
  }, { name: "x".repeat(250) }));

Deno.test("audit log: the file's mode is kept, also for its successors and compressed copies", () =>
  withLog(async ({ close, logged, path, root, write }) => {
    assert.equal(modeOf(path), 0o640);
    await Deno.remove(path);
    for (const id of "abc") await write(id);
    await close();
    assert.match(filesIn(root)[0], /\.gz$/);
    assert.deepEqual(filesIn(root).map(modeOf), [0o640, 0o640]);
    assert.deepEqual(logged, []);
  }, { mode: 0o640, isCompressed: true }));

Deno.test("audit log: a file that all users can read causes a warning", () =>
  withLog(async ({ logged, write }) => {
    await write("a");
    assert.match(logged.join(), /^all users of this machine can read the audit log/);
  }, { mode: 0o644 }));
