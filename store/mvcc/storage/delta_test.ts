/** Tests of deltas: they restore their bytes, and are small if little was changed. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { applyDelta, DeltaEncoder } from "./delta.ts";

/** @param letters the number of different bytes; few make repetitions likely */
function noise(length: number, seed: number, letters = 256): Uint8Array {
  let state = seed;
  return Uint8Array.from({ length }, () => {
    state = Math.imul(state, 1664525) + 1013904223;
    return (state >>> 24) % letters;
  });
}

const edit = fc.record({ at: fc.nat(5000), removed: fc.nat(200), added: fc.nat(200) });

Deno.test("a delta restores its bytes, and grows only with the edits", () => {
  const encoder = new DeltaEncoder();
  const letters = fc.constantFrom(1, 2, 256);
  fc.assert(
    fc.property(fc.nat(5000), letters, fc.array(edit, { maxLength: 6 }), (size, kinds, edits) => {
      const source = noise(size, size, kinds);
      const edited = [...source];
      for (const { at, removed, added } of edits) edited.splice(at, removed, ...noise(added, ~at));
      const target = Uint8Array.from(edited);
      const delta = encoder.encode(target, source, 20_000)!;
      const restored = new Uint8Array(target.length);
      applyDelta(delta, source, restored);
      assert.deepEqual(restored, target);
      const most = edits.reduce((sum, { added }) => sum + added + 200, 100);
      if (kinds === 256) assert.ok(delta.length <= most, `${delta.length} of ${most}`);
    }),
    { numRuns: 400 },
  );
});

Deno.test("there is no delta above the limit", () => {
  const encoder = new DeltaEncoder();
  assert.equal(encoder.encode(noise(9000, 1), noise(9000, 2), 4500), null);
  const half = noise(9000, 1).fill(7, 0, 4600);
  assert.equal(encoder.encode(half, noise(9000, 1), 4500), null);
  assert.notEqual(encoder.encode(half, noise(9000, 1), 4700), null);
});
