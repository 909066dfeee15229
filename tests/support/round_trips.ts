/** Checks that an object survives all encodings. */
import assert from "node:assert/strict";
import { equalJson } from "../../agents/api/json_values.ts";
import type { KubeObject } from "../../agents/api/meta.ts";
import type { Resource } from "../../agents/api/resource.ts";
import { decodeObject } from "../../agents/api/schema/protobuf.ts";
import { encodeObject } from "../../agents/api/schema/protobuf_encode.ts";
import { checkDecoded } from "../../agents/api/schema/strict.ts";
import { fillZeroValues } from "../../agents/api/schema/zero_values.ts";

/** Encodes and decodes an object in every format, and compares the results. */
export function checkTrips(row: Resource, object: KubeObject): void {
  const name = row.typeName;
  const checked = checkDecoded(row.typeName, structuredClone(object));
  assert.equal(checked.kind, "ok", name);
  if (checked.kind !== "ok") return;
  assert.deepEqual(checked.unknown, [], name);
  const tidy = checked.value;
  assert.deepEqual(JSON.parse(JSON.stringify(tidy)), tidy, `${name} through JSON`);
  const again = checkDecoded(row.typeName, structuredClone(tidy));
  assert.ok(again.kind === "ok" && equalJson(again.value, tidy), `${name} is tidied once`);
  const bytes = encodeObject(row.typeName, object);
  const decoded = decodeObject(bytes);
  assert.ok(decoded.kind === "ok", `${name} through protobuf`);
  // Protobuf can't represent null.
  fillZeroValues(row.typeName, decoded.value);
  assert.ok(equalJson(decoded.value, object), `${name} comes back from protobuf`);
}
