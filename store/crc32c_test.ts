import { equal } from "node:assert/strict";
import fc from "fast-check";
import { crc32c, scalarCrc32c } from "./crc32c.ts";
import { FOLD_WASM } from "./crc32c_fold.ts";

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

Deno.test("vectors and tables give the same checksum for every length, offset and seed", () => {
  const bytes = Uint8Array.from({ length: 80_000 }, (_, i) => Math.imul(i * i, 0x9e3779b1) >>> 24);
  const check = (from: number, length: number, seed: number) =>
    equal(crc32c(bytes, from, from + length, seed), scalarCrc32c(bytes, from, from + length, seed));
  // Around the shortest input for vectors, and around the end of their first piece.
  for (let i = 0; i < 300; i++) for (const length of [1_000, 24_560]) check(i % 5, length + i, i);
  fc.assert(fc.property(fc.nat(100), fc.nat(79_900), fc.nat(2 ** 32 - 1), check));
});

Deno.test("the committed bytes match the assembled source", async () => {
  const { default: wabt } = await import("wabt");
  const source = await Deno.readTextFile(new URL("crc32c_fold.wat", import.meta.url));
  const module = (await wabt()).parseWat("crc32c_fold.wat", source, { simd: true });
  const assembled = module.toBinary({}).buffer.toBase64();
  equal(FOLD_WASM, assembled, `FOLD_WASM must be ${assembled}`);
});
