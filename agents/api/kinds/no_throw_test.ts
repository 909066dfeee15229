/**
 * Tests that defaults, validation and table cells of every kind don't throw for incomplete objects.
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import { goldenTest, readGolden, withGoldens } from "../../../tests/support/golden_objects.ts";
import type { KubeObject } from "../meta.ts";
import { optionalResources, resources } from "../resources.ts";
import type { Resource } from "../resource.ts";
import { checkDecoded } from "../schema/strict.ts";
import { fillZeroValues } from "../schema/zero_values.ts";

const context = {
  nowMillis: 60_000,
  newUid: () => "uid",
  user: { name: "ann", groups: ["staff"] },
};

/** Calls every function of a kind that the API server uses, with an object and an older one. */
function exercise(row: Resource, object: KubeObject, older: KubeObject): void {
  const { rules, storedAs } = row;
  // Prepared like the draft of a request: some of the added default values are frozen.
  const draftOf = (body: KubeObject) => {
    const draft = structuredClone(body);
    rules.setDefaults?.(draft);
    fillZeroValues(row.typeName, draft);
    return draft;
  };
  const old = draftOf(older);
  const created = draftOf(object);
  rules.prepareForCreate?.(created, context);
  (rules.validateCreate ?? rules.validate)?.(created);
  const updated = draftOf(object);
  rules.prepareForUpdate?.(updated, old, context);
  rules.validate?.(updated);
  rules.validateUpdate?.(updated, old);
  const reported = draftOf(object);
  rules.prepareForStatusUpdate?.(reported, old, context);
  rules.validateStatusUpdate?.(reported, old);
  for (const part of Object.values(rules.subresourceRules ?? {})) {
    const cornered = draftOf(object);
    part.prepare(cornered, old, context);
    part.validateUpdate?.(cornered, old);
  }
  for (const item of [created, updated]) {
    for (const column of rules.columns ?? []) column.cell(item, context.nowMillis);
    for (const read of Object.values(rules.selectableFields ?? {})) {
      assert.equal(typeof read(item), "string");
    }
    rules.graceSeconds?.(item);
    if (storedAs !== undefined) storedAs.fromStored(storedAs.toStored(item));
  }
}

/**
 * Decodes an object like the API server.
 * @returns null if the API server rejects the object
 */
function decoded(row: Resource, value: unknown): KubeObject | null {
  const checked = checkDecoded(row.typeName, value);
  if (checked.kind !== "ok") return null;
  const object = checked.value as unknown as KubeObject;
  return { ...object, metadata: { name: "x", ...object.metadata } };
}

/**
 * Removes one value at any depth.
 * @param at selects the value, 0..1
 */
function withHole(value: unknown, at: number): unknown {
  const paths: (readonly (string | number)[])[] = [];
  const walk = (item: unknown, path: readonly (string | number)[]) => {
    if (typeof item !== "object" || item === null) return;
    for (const [key, inner] of Object.entries(item)) {
      const here = [...path, Array.isArray(item) ? Number(key) : key];
      paths.push(here);
      walk(inner, here);
    }
  };
  walk(value, []);
  const path = paths[Math.floor(at * paths.length)];
  if (path === undefined) return value;
  // deno-lint-ignore no-explicit-any
  let parent: any = value;
  for (const key of path.slice(0, -1)) parent = parent[key];
  const last = path[path.length - 1];
  if (Array.isArray(parent)) parent.splice(Number(last), 1);
  else delete parent[last];
  return value;
}

Deno.test("all kinds: defaults and validation don't throw for incomplete objects", () => {
  for (const row of [...resources, ...optionalResources]) {
    const full = decoded(row, { metadata: { name: "x" }, spec: {}, status: {} });
    const bare = decoded(row, { metadata: { name: "x" } });
    assert.ok(full !== null && bare !== null, row.plural);
    for (const [now, before] of [[full, full], [full, bare], [bare, full], [bare, bare]]) {
      exercise(row, now, before);
    }
  }
});

goldenTest(
  "all kinds: golden objects without one value are accepted or rejected, without an exception",
  () => {
    for (const row of withGoldens([...resources, ...optionalResources])) {
      const golden = readGolden(row);
      const whole = decoded(row, structuredClone(golden));
      assert.ok(whole !== null, row.typeName);
      exercise(row, whole, whole);
      const holes = fc.array(fc.double({ min: 0, max: 0.999, noNaN: true }), {
        minLength: 1,
        maxLength: 12,
      });
      fc.assert(
        fc.property(holes, (places) => {
          let broken: unknown = structuredClone(golden);
          for (const at of places) broken = withHole(broken, at);
          const object = decoded(row, broken);
          if (object === null) return;
          exercise(row, object, whole);
          exercise(row, whole, object);
        }),
        { numRuns: 10 },
      );
    }
  },
);
