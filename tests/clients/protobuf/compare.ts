/** Compares the protobuf codec with the samples that `main.go` prints. */
import { parseExactJson } from "../../../agents/api/large_integers.ts";
import type { Json } from "../../../agents/api/patch/outcome.ts";
import { typeOfKind } from "../../../agents/api/schema/fields.ts";
import { decodeObject } from "../../../agents/api/schema/protobuf.ts";
import { encodeObject } from "../../../agents/api/schema/protobuf_encode.ts";
import { checkDecoded } from "../../../agents/api/schema/strict.ts";
import { fillZeroValues } from "../../../agents/api/schema/zero_values.ts";

/** `sample` of `main.go`; bytes are in base64. */
export interface Sample {
  readonly apiVersion: string;
  readonly kind: string;
  readonly origin: string;
  readonly bytes: string;
  readonly decoded?: string;
  readonly error?: string;
  readonly json?: string;
  readonly encoded?: string;
}

/** The one kind of invalid input that Go accepts and Balsa rejects. */
const OVERLAP = "a value extends beyond its map entry or packed list";

/** @returns the first difference; null if there is none */
export function differenceIn(sample: Sample): string | null {
  const { fullName } = typeOfKind(sample.apiVersion, sample.kind)!;
  return decodingDifference(sample, fullName) ?? encodingDifference(sample, fullName);
}

function decodingDifference(sample: Sample, typeName: string): string | null {
  const isDamaged = sample.json === undefined;
  const decoded = decodeObject(Uint8Array.fromBase64(sample.bytes));
  if (decoded.kind === "malformed") {
    const isExpected = isDamaged && (sample.error !== undefined || decoded.message === OVERLAP);
    return isExpected ? null : `only Balsa rejects it: ${decoded.message}`;
  }
  const { value } = decoded;
  // The API server rejects a body whose kind is not that of the path.
  if (isDamaged && (value.apiVersion !== sample.apiVersion || value.kind !== sample.kind)) {
    return null;
  }
  if (sample.decoded === undefined) return `only Go rejects it: ${sample.error}`;
  const expected = parseExactJson(sample.decoded);
  if (isDamaged) {
    // The API server adds missing fields in a later step, and always writes canonical quantities.
    checkDecoded(typeName, expected);
    for (const object of [value, expected]) fillZeroValues(typeName, object);
  }
  return jsonDifference(value, expected, "");
}

/** Protobuf has no null: Balsa omits the member, or has an empty list where the schema needs one. */
function jsonDifference(actual: Json, expected: Json, path: string): string | null {
  if (actual === expected || expected === null && (actual ?? []).length === 0) return null;
  const isTree = (value: Json) => typeof value === "object" && value !== null;
  if (!isTree(actual) || !isTree(expected) || Array.isArray(actual) !== Array.isArray(expected)) {
    return `${path} is ${JSON.stringify(actual)}, in Go ${JSON.stringify(expected)}`;
  }
  const member = (tree: Json, name: string) => Object.hasOwn(tree, name) ? tree[name] : undefined;
  for (const name of new Set([...Object.keys(actual), ...Object.keys(expected)])) {
    const found = jsonDifference(member(actual, name), member(expected, name), `${path}.${name}`);
    if (found !== null) return found;
  }
  return null;
}

function encodingDifference({ json, encoded }: Sample, typeName: string): string | null {
  if (json === undefined) return null;
  const actual = encodeObject(typeName, parseExactJson(json));
  if (actual.toBase64() === encoded) return null;
  const expected = Uint8Array.fromBase64(encoded!);
  // Lengths precede their content, so the last difference is the informative one.
  let same = 0;
  while (actual.at(-1 - same) === expected.at(-1 - same)) same++;
  const [ours, theirs] = [actual, expected].map((bytes) =>
    bytes.subarray(Math.max(0, bytes.length - same - 24), bytes.length - same + 8).toHex()
  );
  return `${same} bytes before the end, the encoding has ${ours}, in Go ${theirs}`;
}
