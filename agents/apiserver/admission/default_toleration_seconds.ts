/**
 * Adds the default tolerations for nodes that are not ready or unreachable. Existing tolerations
 * are left unchanged.
 * Source: plugin/pkg/admission/defaulttolerationseconds.
 */
import { derive } from "../../api/parts.ts";
import { sharedList } from "../../api/request_parts.ts";
import { pods } from "../../api/resources.ts";
import type { AdmissionPlugin } from "./admission.ts";

const TOLERATION_SECONDS = 300;
const TAINTS = ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"] as const;

interface Toleration {
  readonly key?: string;
  readonly effect?: string;
}

export const defaultTolerationSeconds: AdmissionPlugin = {
  name: "DefaultTolerationSeconds",
  admit(request) {
    const { operation, resource, subresource } = request;
    const isWritten = operation === "CREATE" || operation === "UPDATE";
    if (resource !== pods || !isWritten || subresource !== "") return;
    const spec = (request.object!.spec ??= {});
    const tolerations = spec.tolerations?.length > 0
      ? derive(withDefaults, spec.tolerations)
      : sharedList("tolerations", "defaults", () => withDefaults([]));
    if (tolerations !== spec.tolerations) spec.tolerations = tolerations;
  },
};

function withDefaults(existing: Toleration[]): Toleration[] {
  const missing = TAINTS.filter((key) => !existing.some((item) => covers(item, key)));
  return missing.length === 0 ? existing : [
    ...existing,
    ...missing.map((key) => ({
      key,
      operator: "Exists",
      effect: "NoExecute",
      tolerationSeconds: TOLERATION_SECONDS,
    })),
  ];
}

function covers({ key, effect }: Toleration, taint: string): boolean {
  return (!key || key === taint) && (!effect || effect === "NoExecute");
}
