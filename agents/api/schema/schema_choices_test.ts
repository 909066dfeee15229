/** Tests of CustomResourceDefinitions in protobuf, as Go's typed clients send them. */
import assert from "node:assert/strict";
import { decodeMessage } from "./protobuf.ts";
import { encodeMessage } from "./protobuf_encode.ts";
import { SCHEMA_TYPE } from "./schema_choices.ts";

Deno.test("JSON schema in protobuf: schema-or-array and schema-or-bool fields survive a round trip", () => {
  const text = { type: "string" };
  const schema = {
    items: text,
    additionalProperties: false,
    additionalItems: text,
    dependencies: { a: ["b", "c"], d: text },
    properties: { both: { items: [text, text], additionalProperties: true } },
  };
  assert.deepEqual(decodeMessage(SCHEMA_TYPE, encodeMessage(SCHEMA_TYPE, schema)), {
    kind: "ok",
    value: schema,
  });
});

Deno.test("JSON schema in protobuf: a choice without content is null, as in Go", () => {
  const value = { dependencies: { a: null } };
  const emptyItems = [0xc2, 1, 0];
  const bytes = Uint8Array.of(...encodeMessage(SCHEMA_TYPE, value), ...emptyItems);
  assert.deepEqual(decodeMessage(SCHEMA_TYPE, bytes), { kind: "ok", value });
});

Deno.test("JSON schema in protobuf: encoded bytes match those of Go", () => {
  // Go writes the fields that are not pointers even if they are empty; 5 is the type.
  const schema = (type: string, field24 = "", field30 = "") =>
    `0a00120022002a${type}32003a00500060007a00900100${field24}${field30}a80200b80200c00200`;
  const inner = schema("06" + new TextEncoder().encode("string").toHex());
  const length = (more: number) => Uint8Array.of(inner.length / 2 + more).toHex();
  // Field 24 (items) contains field 1 (schema); field 30 (additionalProperties) also has 1 (true)
  // in its field 1.
  const items = `c201${length(2)}0a${length(0)}${inner}`;
  const additional = `f201${length(4)}080112${length(0)}${inner}`;
  const bytes = [...Uint8Array.fromHex(schema("00", items, additional))];
  const value = { items: { type: "string" }, additionalProperties: { type: "string" } };
  assert.deepEqual([...encodeMessage(SCHEMA_TYPE, value)], bytes);
  assert.deepEqual(decodeMessage(SCHEMA_TYPE, new Uint8Array(bytes)), { kind: "ok", value });
});
