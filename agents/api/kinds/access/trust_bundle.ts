/** The rules of ClusterTrustBundles. */
import type { Rules } from "../../resource.ts";

export const trustBundleRules: Rules = {
  generationFields: [],
  selectableFields: { "spec.signerName": ({ spec }) => spec?.signerName ?? "" },
  validateName: "pathSegment",
};
