/**
 * Checks that a user has permission to use a verb on a signer, such as `approve`, `sign` or `attest`.
 * Source: pkg/registry/certificates/certificates/authorization (v1.36).
 */
import type { UserInfo } from "../../../api/meta.ts";
import type { Authorizer } from "../../auth/authorize.ts";

/** The signer by its whole name, or all of its domain: `example.com/*`. */
export function mayActForSigner(
  authorizer: Authorizer,
  request: { readonly user: UserInfo; readonly verb: string; readonly signer: string },
): boolean {
  const { user, verb, signer } = request;
  const domain = `${signer.split("/", 1)[0]}/*`;
  return [signer, domain].some((name) =>
    authorizer.authorize({
      user,
      verb,
      group: "certificates.k8s.io",
      resource: "signers",
      subresource: "",
      namespace: "",
      name,
    }).allowed
  );
}
