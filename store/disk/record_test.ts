import { deepEqual, equal } from "node:assert/strict";
import { alignFrame, findLaterFrame, FRAME_HEADER_BYTES, readFrame, sealFrame } from "./record.ts";

/** A file of frames, each with a payload of one repeated byte, followed by zeros. */
function fileOf(lengths: readonly number[], salt: number): { bytes: Uint8Array; starts: number[] } {
  const bytes = new Uint8Array(16384);
  const view = new DataView(bytes.buffer);
  const starts: number[] = [];
  let at = 0;
  lengths.forEach((length, sequence) => {
    starts.push(at);
    const end = at + FRAME_HEADER_BYTES + length;
    bytes.fill(sequence + 1, at + FRAME_HEADER_BYTES, end);
    at = sealFrame(view, at, end, { sequence, salt });
  });
  starts.push(at);
  return { bytes, starts };
}

Deno.test("frames are read back in order, then the log is empty", () => {
  const { bytes, starts } = fileOf([5, 0, 1000, 24], 77);
  for (let i = 0; i < 4; i++) {
    const frame = readFrame(bytes, starts[i], { sequence: i, salt: 77 });
    equal(frame.kind === "frame" && frame.next, starts[i + 1]);
  }
  deepEqual(readFrame(bytes, starts[4], { sequence: 4, salt: 77 }), { kind: "empty" });
});

Deno.test("detects a damaged frame, and a frame with another salt or position", () => {
  const { bytes, starts } = fileOf([600, 600], 5);
  const expect = { sequence: 1, salt: 5 };
  equal(readFrame(bytes, starts[1], { sequence: 1, salt: 6 }).kind, "damaged");
  equal(readFrame(bytes, starts[1], { sequence: 2, salt: 5 }).kind, "damaged");
  const flipped = bytes.slice();
  flipped[starts[1] + 300] ^= 4;
  equal(readFrame(flipped, starts[1], expect).kind, "damaged");
  flipped[starts[1] + 300] ^= 4;
  flipped[starts[1] + 4] ^= 1;
  equal(readFrame(flipped, starts[1], expect).kind, "damaged");
});

Deno.test("a frame with an unwritten sector is torn", () => {
  const { bytes, starts } = fileOf([2000, 2000], 5);
  for (let sector = Math.ceil(starts[1] / 512); sector * 512 < starts[2]; sector++) {
    const torn = bytes.slice();
    torn.fill(0, sector * 512, Math.min(starts[2], (sector + 1) * 512));
    equal(readFrame(torn, starts[1], { sequence: 1, salt: 5 }).kind, "torn", `sector ${sector}`);
  }
  const short = bytes.subarray(0, starts[2] - 100);
  equal(readFrame(short, starts[1], { sequence: 1, salt: 5 }).kind, "torn");
});

Deno.test("finds a later complete frame, but not an older or foreign one", () => {
  const { bytes, starts } = fileOf([100, 100, 100], 5);
  equal(findLaterFrame(bytes, 1, { afterSequence: 0, salt: 5 }), starts[1]);
  equal(findLaterFrame(bytes, 1, { afterSequence: 1, salt: 5 }), starts[2]);
  equal(findLaterFrame(bytes, 1, { afterSequence: 2, salt: 5 }), -1);
  equal(findLaterFrame(bytes, 1, { afterSequence: 0, salt: 9 }), -1);
  equal(starts[1], alignFrame(starts[1]));
});
