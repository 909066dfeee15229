/**
 * Rejects new webhook configurations, policies and bindings with the suffix of static manifests.
 * Existing ones can be updated and deleted.
 * Source: pkg/apis/admissionregistration/validation/static_suffix.go (v1.37).
 */
import { invalid } from "../../../api/status.ts";
import type { AdmissionPlugin } from "../admission.ts";
import { isAdmissionConfiguration } from "../matching/match_request.ts";
import { STATIC_SUFFIX } from "./parse_manifests.ts";

export const reservedNames: AdmissionPlugin = {
  name: "ReservedNames",
  validate(request) {
    const { operation, resource, name } = request;
    if (operation !== "CREATE" || !isAdmissionConfiguration(request)) return;
    if (!name.endsWith(STATIC_SUFFIX)) return;
    const detail = `names that end with "${STATIC_SUFFIX}" are reserved for static manifests`;
    throw invalid(resource, name, [{
      type: "invalid",
      path: "metadata.name",
      value: name,
      detail,
    }]);
  },
};
