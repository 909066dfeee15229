/**
 * Requires the verb `sign` on the signer of a PodCertificateRequest to change its status. Part of
 * the kind's validation upstream, so it can't be disabled.
 * Source: pkg/registry/certificates/podcertificaterequest/strategy.go (v1.37).
 */
import { equalJson } from "../../../api/json_values.ts";
import { podCertificateRequests } from "../../../api/resources.ts";
import { invalid } from "../../../api/status.ts";
import type { AdmissionPlugin } from "../admission.ts";
import { mayActForSigner } from "./signer_access.ts";

export const podCertificateSigning: AdmissionPlugin = {
  name: "PodCertificateSigning",
  validate({ resource, subresource, object, old, user, name }, deps) {
    if (resource !== podCertificateRequests || subresource !== "status") return;
    if (equalJson(old!.status ?? {}, object!.status ?? {})) return;
    const signer: string = old!.spec.signerName;
    if (mayActForSigner(deps.authorizer, { user, verb: "sign", signer })) return;
    const detail = `User ${JSON.stringify(user.name)} is not permitted to "sign" for signer ` +
      JSON.stringify(signer);
    throw invalid(resource, name, [{ type: "forbidden", path: "spec.signerName", detail }]);
  },
};
