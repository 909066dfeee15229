/** Tests of membership changes: encoding, effects, and invalid ones. */
import assert from "node:assert/strict";
import fc from "fast-check";
import {
  applyToConf,
  confOf,
  decodeConfChange,
  encodeConfChange,
  parseConfChange,
} from "./conf_change.ts";
import type { ConfChange, ConfChangeSingle, ConfState } from "./types.ts";

function change(changes: [ConfChangeSingle]): ConfChange {
  return { changes, context: new Uint8Array(0) };
}

function applied(conf: ConfState, by: ConfChange): ConfState {
  const outcome = applyToConf(conf, by);
  assert.equal(outcome.kind, "changed");
  return (outcome as { conf: ConfState }).conf;
}

function refusal(conf: ConfState, by: ConfChange): string {
  const outcome = applyToConf(conf, by);
  return outcome.kind === "invalid" ? outcome.reason : "changed";
}

const arbitraryChange: fc.Arbitrary<ConfChange> = fc.record(
  {
    changes: fc.tuple(
      fc.record(
        {
          type: fc.constantFrom("addVoter", "addLearner", "remove", "update"),
          id: fc.bigInt({ min: 0n, max: (1n << 64n) - 1n }),
        },
        { noNullPrototype: true },
      ),
    ),
    context: fc.uint8Array({ maxLength: 40 }),
  },
  { noNullPrototype: true },
);

Deno.test("a change survives encoding", () => {
  fc.assert(fc.property(arbitraryChange, (original) => {
    assert.deepEqual(decodeConfChange(encodeConfChange(original)), original);
  }));
});

Deno.test("rejects bytes that are not a valid change", () => {
  const bytes = encodeConfChange(change([{ type: "addVoter", id: 5n }]));
  for (let length = 0; length < bytes.length; length++) {
    assert.equal(parseConfChange(bytes.subarray(0, length)), null, `${length} bytes`);
  }
  for (const at of [0, 1, 2, 3, 4]) {
    const broken = bytes.slice();
    broken[at] = 9;
    assert.equal(parseConfChange(broken), null, `byte ${at}`);
  }
  assert.throws(() => decodeConfChange(new Uint8Array(0)), /well-formed/);
  fc.assert(fc.property(fc.uint8Array({ maxLength: 60 }), (random) => {
    const parsed = parseConfChange(random);
    if (parsed !== null) assert.deepEqual(encodeConfChange(parsed), random);
  }));
});

Deno.test("a change adds, removes, demotes or promotes one member", () => {
  const conf = confOf([1n, 2n, 3n]);
  assert.deepEqual(applied(conf, change([{ type: "addVoter", id: 4n }])), confOf([1n, 2n, 3n, 4n]));
  assert.deepEqual(applied(conf, change([{ type: "remove", id: 3n }])), confOf([1n, 2n]));
  assert.deepEqual(applied(conf, change([{ type: "addLearner", id: 3n }])), confOf([1n, 2n], [3n]));
  assert.deepEqual(applied(confOf([2n, 3n], [1n]), change([{ type: "addVoter", id: 1n }])), conf);
});

Deno.test("a change has the bytes that all releases write", () => {
  const bytes = encodeConfChange({
    changes: [{ type: "remove", id: 258n }],
    context: Uint8Array.of(7),
  });
  assert.deepEqual([...bytes], [1, 0, 0, 1, 2, 0, 0, 0, 0, 0, 0, 1, 2, 7]);
});

Deno.test("rejects contradictory changes", () => {
  const conf = confOf([1n]);
  assert.equal(refusal(conf, change([{ type: "remove", id: 1n }])), "no voter would remain");
  assert.equal(
    refusal(conf, change([{ type: "addVoter", id: 0n }])),
    "a member's id is never zero",
  );
});
