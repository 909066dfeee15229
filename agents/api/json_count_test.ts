/** Tests of counting the values of a JSON text without parsing it. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { encodeUtf8 } from "./text/utf8.ts";
import { countJsonValues, countValues } from "./value_count.ts";

Deno.test("a JSON text has as many values as its object", () => {
  const key = fc.oneof(
    fc.constantFrom("fieldsV1", 'a"fieldsV1', "fieldsV12", "\\", ",:{"),
    fc.string(),
  );
  const values = fc.oneof(fc.jsonValue(), key);
  const object = fc.anything({ key, values: [values], maxDepth: 4 });
  fc.assert(fc.property(fc.array(object), fc.constantFrom(0, 2), (value, indent) => {
    const text = JSON.stringify(value, null, indent);
    assert.equal(countJsonValues(encodeUtf8(text)), countValues(JSON.parse(text)));
  }));
});

Deno.test("the commas of YAML are not counted as JSON values", () => {
  for (const text of [`{"a": '1,2,3'}`, `"a": 1,2,3`, `{"a": 1} # 1,2`, "a: [1,2]", "- 1,2"]) {
    assert.equal(countJsonValues(encodeUtf8(text)), 0, text);
  }
});
