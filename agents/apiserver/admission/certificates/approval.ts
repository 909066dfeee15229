/**
 * Approving a CertificateSigningRequest requires the `approve` permission for its signer. The
 * signer in the submitted object is not trusted.
 * Source: plugin/pkg/admission/certificates/approval (v1.36).
 */
import { certificateSigningRequests } from "../../../api/resources.ts";
import { forbidden } from "../../../api/status.ts";
import { groupResourceOf } from "../../../api/resource_names.ts";
import type { AdmissionPlugin } from "../admission.ts";
import { checkSignerAccess } from "./signer_access.ts";

export const certificateApproval: AdmissionPlugin = {
  name: "CertificateApproval",
  validate({ operation, resource, subresource, old, user, name }, deps) {
    if (resource !== certificateSigningRequests || subresource !== "approval") return;
    if (operation !== "UPDATE") return;
    const signer: string = old!.spec?.signerName ?? "";
    const reason = "user not permitted to approve requests with signerName " +
      JSON.stringify(signer);
    return checkSignerAccess(
      deps.authorizer,
      { user, verb: "approve", signer },
      () => forbidden(groupResourceOf(resource), name, reason),
    );
  },
};
