/** Tests of the parameters of a sign-in at issuers that differ from the standard. */
import assert from "node:assert/strict";
import { scopeParameters } from "./code_flow.ts";

Deno.test("each issuer is asked for a refresh token in the way that it accepts", () => {
  const at = (endpoint: string, ...given: string[]) =>
    scopeParameters(new URL(endpoint), ["email", "offline_access"], given);
  const keycloak = "https://example.com/realms/a/protocol/openid-connect/auth";
  const scope = "openid email offline_access";
  assert.deepEqual(at("https://example.com/auth"), { scope, prompt: "consent" });
  assert.deepEqual(at("https://example.com/tenant/oauth2/v2.0/authorize"), { scope });
  assert.deepEqual(at(keycloak), { scope: "openid email" });
  assert.equal(at(keycloak, "offline_access").scope, "openid offline_access");
  assert.equal(at("https://accounts.google.com/o/oauth2/v2/auth").access_type, "offline");
});
