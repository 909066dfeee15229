/** Objects with the types of the field tables and arbitrary values, which need not be valid. */
import fc from "fast-check";
import type { Json } from "../../agents/api/patch/outcome.ts";
import type { Plan, Slot } from "../../agents/api/schema/protobuf_plan.ts";

/** Natural numbers of the tests' seed. */
export function seededNumbers(): () => number {
  const numbers = fc.sample(fc.infiniteStream(fc.noBias(fc.nat(1e6))), { numRuns: 1 })[0];
  return () => numbers.next().value;
}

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
export function changedObject(plan: Plan, before: Json, next: () => number, depth = 0): Json {
  if (plan.isWrapped) return ["item"];
  const object = { ...before };
  for (const slot of plan.slots) {
    if (next() % (2 + depth) > 0) continue;
    const valueOf = (old: Json) => {
      const choices = SCALARS[slot.kind];
      if (choices !== undefined) return choices[next() % choices.length];
      const isMessage = slot.kind === "message" && depth < 5;
      return isMessage ? changedObject(slot.plan, old ?? {}, next, depth + 1) : undefined;
    };
    if (slot.isInline) Object.assign(object, changedObject(slot.plan, object, next, depth + 1));
    else if (next() % 4 === 0) delete object[slot.name];
    else if (slot.container === "one") object[slot.name] = valueOf(object[slot.name]);
    else {
      const item = valueOf(undefined) ?? undefined;
      if (item === undefined) continue;
      const kept = slot.container === "list" ? (object[slot.name] ?? []).slice(next() % 3, 3) : [];
      object[slot.name] = slot.container === "map"
        ? { b: item, a: item }
        : next() % 2 === 0
        ? [...kept, item]
        : [item, ...kept, item];
    }
  }
  return object;
}
