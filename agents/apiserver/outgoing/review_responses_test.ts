/** Tests that null and absent members of a webhook's response mean what they mean in Go. */
import assert from "node:assert/strict";
import { ACCESS_REVIEW, IMAGE_REVIEW, TOKEN_REVIEW } from "./review_responses.ts";

Deno.test("TokenReview: null is an empty text or list", () => {
  const user = { username: "ann", uid: null, groups: null, extra: { scopes: null } };
  const status = { authenticated: true, audiences: null, error: null, user };
  assert.deepEqual(TOKEN_REVIEW.parse({ status }).status, {
    authenticated: true,
    audiences: [],
    user: { username: "ann", uid: "", groups: [], extra: { scopes: [] } },
  });
  assert.equal(TOKEN_REVIEW.parse({ status: { user: null } }).status.authenticated, false);
});

Deno.test("SubjectAccessReview: a decision counts although other members are null", () => {
  const status = { allowed: null, denied: true, reason: null, evaluationError: null };
  assert.deepEqual(ACCESS_REVIEW.parse({ status }).status, {
    allowed: false,
    denied: true,
    reason: "",
  });
  for (const invalid of [{}, { status: { allowed: "true" } }]) {
    assert.equal(ACCESS_REVIEW.safeParse(invalid).success, false);
  }
});

Deno.test("ImageReview: null members make no failure of a denial, which defaultAllow would admit", () => {
  const denial = { allowed: false, reason: "", auditAnnotations: {} };
  for (const status of [{ allowed: false, reason: null, auditAnnotations: null }, null]) {
    assert.deepEqual(IMAGE_REVIEW.parse({ status }).status, denial);
  }
});
