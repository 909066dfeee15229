/** The rules of PodCertificateRequests. */
import type { Rules } from "../../resource.ts";
import { ownStatus } from "../prepare.ts";

export const podCertificateRequestRules: Rules = {
  ...ownStatus(),
  generationFields: [],
  setDefaults: ({ spec }) => {
    if (spec !== undefined) spec.maxExpirationSeconds ??= 86_400;
  },
  selectableFields: {
    "spec.signerName": ({ spec }) => spec?.signerName ?? "",
    "spec.podName": ({ spec }) => spec?.podName ?? "",
    "spec.nodeName": ({ spec }) => spec?.nodeName ?? "",
  },
};
