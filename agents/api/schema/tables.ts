/** All table texts by `group.version`, the group's first word only. */
import { generatedTexts } from "./generated/tables.ts";
import { metrics_v1beta1 } from "./metrics_v1beta1.ts";

/** A pure call, so that a bundle that needs no table omits them; a spread alone would be kept. */
export const tableTexts: Readonly<Record<string, string>> = /* @__PURE__ */ (() => ({
  ...generatedTexts,
  // Its kinds that are served have the fields of v1.
  "admissionregistration.v1beta1": generatedTexts["admissionregistration.v1"],
  "metrics.v1": metrics_v1beta1,
  "metrics.v1beta1": metrics_v1beta1,
}))();
