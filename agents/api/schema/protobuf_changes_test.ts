/** Compares messages that copy the fields of an earlier version with a full encoding. */
import assert from "node:assert/strict";
import fc from "fast-check";
import type { Json } from "../patch/outcome.ts";
import { joinBytes } from "../../../store/base/join_bytes.ts";
import { EditedMessage } from "./protobuf_changes.ts";
import { encodeMessage } from "./protobuf_encode.ts";
import { type Plan, planOf, type Slot } from "./protobuf_plan.ts";
import { resources } from "../resources.ts";

const SCALARS: Partial<Record<Slot["kind"], readonly unknown[]>> = {
  string: ["", "a", "ä", "long".repeat(40), "longer".repeat(3000)],
  bool: [true, false],
  int32: [0, 1, -1, 300],
  int64: [0, -1, 2 ** 40, 2n ** 62n],
  bytes: ["", "AQI="],
  Quantity: ["1", "100m"],
  IntOrString: [1, "http"],
  Time: ["2026-01-01T00:00:00Z", null],
  FieldsV1: [{ "f:a": {} }],
};

/** Replaces, removes or changes some fields, and shares the others. */
function changed(plan: Plan, before: Json, next: () => number, depth: number): Json {
  if (plan.isWrapped) return ["item"];
  const object = { ...before };
  for (const slot of plan.slots) {
    if (next() % (2 + depth) > 0) continue;
    const valueOf = (old: Json) => {
      const choices = SCALARS[slot.kind];
      if (choices !== undefined) return choices[next() % choices.length];
      const isMessage = slot.kind === "message" && depth < 5;
      return isMessage ? changed(slot.plan, old ?? {}, next, depth + 1) : undefined;
    };
    if (slot.isInline) Object.assign(object, changed(slot.plan, object, next, depth + 1));
    else if (next() % 4 === 0) delete object[slot.name];
    else if (slot.container === "one") object[slot.name] = valueOf(object[slot.name]);
    else {
      const item = valueOf(undefined) ?? undefined;
      if (item === undefined) continue;
      object[slot.name] = slot.container === "map" ? { b: item, a: item } : [item, item];
    }
  }
  return object;
}

Deno.test("protobuf changes: each version of every kind equals its full encoding", () => {
  for (const { typeName } of resources) {
    const numbers = fc.sample(fc.infiniteStream(fc.noBias(fc.nat(1e6))), { numRuns: 1 })[0];
    let before = { object: {}, message: encodeMessage(typeName, {}) };
    for (let version = 0; version < 30; version++) {
      const object = changed(planOf(typeName), before.object, () => numbers.next().value, 0);
      const message = joinBytes(new EditedMessage(typeName, object, before).parts);
      assert.deepEqual(message, encodeMessage(typeName, object), typeName);
      before = { object, message };
    }
  }
});

Deno.test("protobuf changes: shared fields are copied, also within a changed message", () => {
  const type = "io.k8s.api.core.v1.Pod";
  const object = { spec: { containers: [{ name: "a" }] } };
  // A message that differs from the object shows whether it was copied.
  const other = { containers: [{ name: "b" }] };
  const before = { object, message: encodeMessage(type, { spec: other }) };
  const bound = joinBytes(
    new EditedMessage(type, { spec: { ...object.spec, nodeName: "n" } }, before).parts,
  );
  assert.deepEqual(bound, encodeMessage(type, { spec: { ...other, nodeName: "n" } }));
});
