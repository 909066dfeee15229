/** Tests of frames that span reads. */
import assert from "node:assert/strict";
import { joinBytes } from "../join_bytes.ts";
import { FrameParser } from "./frame_parser.ts";
import { CLIENT_PREFACE, DEFAULT_FRAME_SIZE } from "./frames.ts";

/** Overwrites each read after it is parsed, as a socket does. */
function parse(payloads: readonly Uint8Array[], readBytes: number) {
  const frames = payloads.flatMap((
    payload,
  ) => [Uint8Array.of(0, payload.length >> 8, payload.length, 0, 0, 0, 0, 0, 1), payload]);
  const parts = [CLIENT_PREFACE, ...frames];
  const input = joinBytes(parts, parts.reduce((sum, { length }) => sum + length, 0));
  const found: (Uint8Array | string)[] = [];
  const parser = new FrameParser(
    {
      onFrame: (bytes, { start, end }) => found.push(bytes.slice(start, end)),
      onBadPreface: () => found.push("bad preface"),
      onOversized: () => found.push("oversized"),
      stopped: () => typeof found.at(-1) === "string",
    },
    { expectPreface: true },
  );
  for (let at = 0; at < input.length; at += readBytes) {
    const read = input.subarray(at, at + readBytes);
    parser.receive(read);
    read.fill(0xee);
  }
  return found;
}

const READ_SIZES = [1, 2, 5, 9, 10, 25, 33, 34, 1_000, 16_393, 16_420, 40_000];

Deno.test("a frame has only its own bytes, wherever the reads end", () => {
  const lengths = [DEFAULT_FRAME_SIZE, 0, 3, 0, 0, DEFAULT_FRAME_SIZE, 1, 700, 0];
  const payloads = lengths.map((length, i) => Uint8Array.from({ length }, (_, at) => at * (i + 1)));
  for (const size of READ_SIZES) assert.deepEqual(parse(payloads, size), payloads, `${size}`);
});

Deno.test("an oversized frame is reported once, also if its header spans reads", () => {
  const payloads = [Uint8Array.of(1), new Uint8Array(DEFAULT_FRAME_SIZE + 1).fill(0xff)];
  for (const size of READ_SIZES) {
    assert.deepEqual(parse(payloads, size), [payloads[0], "oversized"]);
  }
});
