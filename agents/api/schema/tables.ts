/** All table texts by `group.version`, the group's first word only. */
import { generatedTexts } from "./generated/tables.ts";
import { metrics_v1beta1 } from "./metrics_v1beta1.ts";

export const tableTexts: Readonly<Record<string, string>> = {
  ...generatedTexts,
  "metrics.v1": metrics_v1beta1,
  "metrics.v1beta1": metrics_v1beta1,
};
