/**
 * Tests of key rotations that are interrupted at any step: in the end all Secrets use the newest
 * key.
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import {
  beginRotation,
  formatRing,
  type KeyRing,
  nextStep,
  NO_KEYS,
  parseRing,
} from "./plan_encryption.ts";

const SECRET = new Uint8Array(32).fill(1).toBase64();
const ring = (text: string): KeyRing => {
  const [first, ...rest] = text.split(" ");
  const isPlain = first === "plain";
  return {
    isPlain,
    keys: (isPlain ? rest : [first, ...rest]).map((name) => ({ name, secret: SECRET })),
  };
};
const show = ({ isPlain, keys }: KeyRing) =>
  [...isPlain ? ["plain"] : [], ...keys.map(({ name }) => name)].join(" ");

Deno.test("the steps of a rotation", () => {
  const rows: [ring: string, staleCount: number, next: string][] = [
    ["plain key-1", 3, "key-1"],
    ["plain key-1", 0, "key-1"],
    ["key-1", 3, "rewrite"],
    ["key-1", 0, "done"],
    ["key-1 key-2", 0, "key-2 key-1"],
    ["key-9 key-10", 5, "key-10 key-9"],
    ["key-2 key-1", 5, "rewrite"],
    ["key-2 key-1", 0, "done"],
  ];
  for (const [before, staleCount, wanted] of rows) {
    const step = nextStep(ring(before), staleCount);
    assert.equal(step.kind === "use" ? show(step.ring) : step.kind, wanted, before);
  }
  assert.equal(nextStep(NO_KEYS, 3).kind, "done");
});

Deno.test("every server can decrypt with a new key before it encrypts, and with the previous one afterwards", () => {
  assert.equal(show(beginRotation(NO_KEYS, SECRET)), "plain key-1");
  assert.equal(show(beginRotation(ring("key-1"), SECRET)), "key-1 key-2");
  assert.equal(show(beginRotation(ring("key-2 key-1"), SECRET)), "key-2 key-3");
});

Deno.test("the key of every value is always available, wherever rotations are interrupted", () => {
  // Each number is the number of steps after which a call of the command is interrupted.
  const calls = fc.array(fc.nat({ max: 4 }), { maxLength: 12 });
  fc.assert(
    fc.property(calls, (budgets) => {
      let now = NO_KEYS;
      let values: (string | null)[] = [null, null, null];
      for (const budget of [...budgets, 9]) {
        const stale = () =>
          now.keys.length === 0 ? 0 : values.filter((key) => key !== now.keys[0].name).length;
        if (nextStep(now, stale()).kind === "done") now = beginRotation(now, SECRET);
        for (let i = 0; i < budget; i++) {
          const step = nextStep(now, stale());
          if (step.kind === "use") now = step.ring;
          if (step.kind === "rewrite") values = values.map(() => now.keys[0].name);
        }
        const names = new Set<string | null>([null, ...now.keys.map(({ name }) => name)]);
        assert(values.every((key) => names.has(key)), `${values} with ${show(now)}`);
      }
      assert.deepEqual([...new Set(values)], [now.keys[0].name]);
    }),
    { numRuns: 200 },
  );
});

Deno.test("keys are stored as an EncryptionConfiguration", () => {
  for (const text of ["plain key-1", "key-2 key-1"]) {
    assert.deepEqual(parseRing(formatRing(ring(text))), ring(text));
  }
});
