/** Tests of reads of the history that fail or are abandoned. */
import assert from "node:assert/strict";
import type { Store } from "../../../store/mod.ts";
import { systemClock } from "../../machine/clock.ts";
import { PastReader } from "./past_reader.ts";
import type { Recorder } from "./recorder.ts";

const RANGE = { from: "/registry/pods/", end: "/registry/pods0", revision: 1, limit: 1 };

/** A history of one file whose reads fail with a code. */
function readerFailingWith(code: string) {
  const calls: string[] = [];
  const files = {
    all: [{ through: 2 }],
    read: () => (calls.push("read"), Promise.reject(Object.assign(new Error(code), { code }))),
    discard: () => calls.push("discard"),
  };
  const pending = () => ({ through: 2 });
  const recorder = { files, oldest: 0, pending, started: Promise.resolve() } as unknown as Recorder;
  return { calls, reader: new PastReader({} as Store, recorder, systemClock) };
}

Deno.test("a failing disk discards the history, but a lack of file descriptors does not", async () => {
  const [damaged, short] = ["EIO", "EMFILE"].map(readerFailingWith);
  assert.equal(await damaged.reader.read(RANGE), null);
  await assert.rejects(short.reader.read(RANGE), /EMFILE/);
  assert.deepEqual([damaged.calls, short.calls], [["read", "discard"], ["read"]]);
});

Deno.test("a stop does not wait for the reads in the queue", async () => {
  const { calls, reader } = readerFailingWith("EIO");
  const waiting = reader.read(RANGE);
  await reader.close();
  assert.deepEqual([await waiting, calls], [null, []]);
});
