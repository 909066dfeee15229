/**
 * Checks that a user has permission to use a verb on a signer, such as `approve`, `sign` or `attest`.
 * Source: pkg/registry/certificates/certificates/authorization (v1.36).
 */
import type { UserInfo } from "../../../api/meta.ts";
import type { Authorizer } from "../../auth/authorize.ts";
import { withDecisions } from "../../auth/decisions.ts";

/**
 * The permission can name the signer, or all of its domain: `example.com/*`.
 * @returns a Promise only if a webhook has to be called
 * Errors: throws or rejects with the result of `refusal`.
 */
export function checkSignerAccess(
  authorizer: Authorizer,
  request: { readonly user: UserInfo; readonly verb: string; readonly signer: string },
  refusal: () => Error,
): void | Promise<void> {
  const { user, verb, signer } = request;
  const place = {
    group: "certificates.k8s.io",
    resource: "signers",
    subresource: "",
    namespace: "",
  };
  const names = [signer, `${signer.split("/", 1)[0]}/*`];
  return withDecisions(authorizer, (decide) => {
    if (!names.some((name) => decide({ user, verb, ...place, name }).allowed)) throw refusal();
  });
}
