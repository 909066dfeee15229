/** Tests of the schemas and kinds with upstream's golden objects, which have all fields. */
import assert from "node:assert/strict";
import fc from "fast-check";
import type { KubeObject } from "../../../agents/api/meta.ts";
import { equalJson } from "../../../agents/api/json_values.ts";
import { csiNodes, optionalResources, resources } from "../../../agents/api/resources.ts";
import { typeOfKind } from "../../../agents/api/schema/fields.ts";
import { decodeObject } from "../../../agents/api/schema/protobuf.ts";
import { encodeObject } from "../../../agents/api/schema/protobuf_encode.ts";
import { fillZeroValues } from "../../../agents/api/schema/zero_values.ts";
import { parseYaml } from "../../../agents/api/text/yaml.ts";
import { decoded, exercise } from "../../support/exercise_kind.ts";
import {
  asServed,
  goldenDirectory,
  goldenName,
  readGolden,
  readGoldenFile,
  withGoldens,
} from "../../support/golden_objects.ts";
import { checkTrips } from "../../support/round_trips.ts";
import { systemTest } from "../../system/tools.ts";

systemTest("round trip: upstream's golden objects survive JSON, YAML and protobuf", [
  "go-src",
], () => {
  for (const row of withGoldens(resources)) {
    const object = readGolden(row);
    const yaml = parseYaml(new TextDecoder().decode(readGoldenFile(row, "yaml"))).value;
    assert.ok(equalJson(asServed(yaml as KubeObject), object), `${goldenName(row)} in YAML`);
    const decoded = decodeObject(readGoldenFile(row, "pb"));
    assert.ok(decoded.kind === "ok" && equalJson(decoded.value, object), goldenName(row));
    // The release before has no status.
    checkTrips(row, row.kind === "CSINode" ? { status: {}, ...object } : object);
  }
});

systemTest("protobuf: golden objects decode to their JSON and encode to the same length", [
  "go-src",
], () => {
  const directory = goldenDirectory();
  let compared = 0;
  for (const { name } of Deno.readDirSync(directory)) {
    if (!name.endsWith(".pb")) continue;
    const json = JSON.parse(Deno.readTextFileSync(`${directory}/${name.replace(/pb$/, "json")}`));
    const type = json.apiVersion === undefined ? undefined : typeOfKind(json.apiVersion, json.kind);
    if (type === undefined) continue;
    const bytes = Deno.readFileSync(`${directory}/${name}`);
    const decoded = decodeObject(bytes);
    const served = asServed(structuredClone(json));
    assert.ok(decoded.kind === "ok" && equalJson(decoded.value, served), name);
    // The bytes of the release before have removed fields, or lack an empty status.
    const isOlder = !equalJson(served, json) || (json.kind === "CSINode" && !json.status);
    if (!isOlder) assert.equal(encodeObject(type.fullName, json).length, bytes.length, name);
    compared++;
  }
  assert.ok(compared > 80, `${compared} golden objects compared`);
});

systemTest("zero values: nothing is added to upstream's golden objects, which have all fields", [
  "go-src",
], () => {
  for (const row of withGoldens(resources)) {
    // A CSINode of the release before has no status.
    const golden = { ...(row === csiNodes ? { status: {} } : {}), ...readGolden(row) };
    const whole = structuredClone(golden);
    fillZeroValues(row.typeName, whole);
    assert.deepEqual(whole, golden, row.typeName);
  }
});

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

systemTest(
  "all kinds: golden objects without one value are accepted or rejected, without an exception",
  ["go-src"],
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
