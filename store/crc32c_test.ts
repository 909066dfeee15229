import { equal } from "node:assert/strict";
import fc from "fast-check";
import { crc32c } from "./crc32c.ts";

Deno.test("crc32c agrees with the vectors of RFC 3720 B.4", () => {
  equal(crc32c(new Uint8Array(32)), 0x8a9136aa);
  equal(crc32c(new Uint8Array(32).fill(0xff)), 0x62a8ab43);
  equal(crc32c(Uint8Array.from({ length: 32 }, (_, i) => i)), 0x46dd794e);
  equal(crc32c(Uint8Array.from({ length: 32 }, (_, i) => 31 - i)), 0x113fdb5c);
  equal(crc32c(new TextEncoder().encode("123456789")), 0xe3069283);
});

Deno.test("crc32c continues where the first part ended, at any split", () => {
  fc.assert(fc.property(fc.uint8Array({ maxLength: 100 }), fc.nat(100), (bytes, cut) => {
    const split = Math.min(cut, bytes.length);
    equal(crc32c(bytes, split, bytes.length, crc32c(bytes, 0, split)), crc32c(bytes));
  }));
});

Deno.test("crc32c is independent of the alignment of its input", () => {
  const bytes = Uint8Array.from({ length: 1000 }, (_, i) => i * 37 + (i >> 3));
  for (const length of [0, 1, 63, 64, 65, 79, 80, 999, 1000]) {
    const expected = crc32c(bytes, 0, length, 7);
    for (let shift = 1; shift < 8; shift++) {
      const moved = new Uint8Array(1008);
      moved.set(bytes, shift);
      equal(crc32c(moved, shift, shift + length, 7), expected);
    }
    let bitwise = ~7;
    for (let i = 0; i < length; i++) {
      bitwise ^= bytes[i];
      for (let bit = 0; bit < 8; bit++) bitwise = (bitwise >>> 1) ^ (bitwise & 1 ? 0x82f63b78 : 0);
    }
    equal(expected, ~bitwise >>> 0);
  }
});
