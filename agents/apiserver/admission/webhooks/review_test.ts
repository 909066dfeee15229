/**
 * Tests that any response of a webhook is parsed or reported as malformed, without an exception.
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import { readVerdict } from "./review.ts";

const ASKED = { version: "v1", uid: "u", mayPatch: true };
const review = (response: unknown) =>
  JSON.stringify({ apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", response });

Deno.test("AdmissionReview: any response is parsed or reported as malformed", () => {
  const names = ["allowed", "patch", "patchType", "status", "warnings", "auditAnnotations"];
  const response = fc.dictionary(fc.constantFrom(...names), fc.jsonValue())
    .map((fields) => review({ uid: "u", ...fields }));
  fc.assert(
    fc.property(fc.oneof(fc.string(), fc.json(), response), (text) => {
      const verdict = readVerdict(text, ASKED);
      assert.ok(["allowed", "denied", "malformed"].includes(verdict.kind));
      if (verdict.kind !== "denied") return;
      const { message, reason, code } = verdict.refusal;
      assert.deepEqual(
        [typeof message, typeof reason, typeof code],
        ["string", "string", "number"],
      );
    }),
    { numRuns: 300 },
  );
});

Deno.test("AdmissionReview: a denial keeps the valid fields of its status", () => {
  const refusalFor = (status: unknown) => {
    const verdict = readVerdict(review({ uid: "u", allowed: false, status }), ASKED);
    return verdict.kind === "denied" ? verdict.refusal : verdict;
  };
  const details = { name: "n", causes: [{ reason: "R", message: "m", field: "f" }] };
  assert.deepEqual(refusalFor({ code: 403, reason: "Forbidden", message: "no", details }), {
    code: 403,
    reason: "Forbidden",
    message: "no",
    details,
  });
  const nothing = { code: 0, reason: "", message: "", details: null };
  assert.deepEqual(refusalFor({ code: "403", reason: [], message: 7, details: "x" }), nothing);
  assert.deepEqual(refusalFor({ details: { causes: "x" } }), nothing);
  assert.deepEqual(refusalFor(null), nothing);
});

Deno.test("AdmissionReview: a patch is base64 or a list of bytes", () => {
  const patchOf = (fields: object) => {
    const verdict = readVerdict(review({ uid: "u", allowed: true, ...fields }), ASKED);
    return verdict.kind === "allowed" ? verdict.patch : verdict.kind;
  };
  const text = '[{"op":"add","path":"/data","value":{"a":"ü"}}]';
  const bytes = new TextEncoder().encode(text);
  const patchType = "JSONPatch";
  assert.equal(patchOf({ patchType, patch: bytes.toBase64() }), text);
  assert.equal(patchOf({ patchType, patch: [...bytes] }), text);
  assert.equal(patchOf({ patch: [] }), "");
  assert.equal(patchOf({ patch: null, patchType: null, status: null, warnings: null }), "");
  assert.equal(patchOf({ patchType, patch: [91, 349] }), "malformed");
  assert.equal(patchOf({ patchType, patch: JSON.parse(text) }), "malformed");
});
