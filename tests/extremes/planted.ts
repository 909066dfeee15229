/** Plants faults in the rules of three kinds, to show that the sweep detects them. */
import type { Rules } from "../../agents/api/resource.ts";
import { findKind } from "../../agents/api/resources.ts";

const MAX_INT32 = 2 ** 31 - 1;

function plant(group: string, kind: string, rules: Rules): void {
  Object.assign(findKind(group, "v1", kind)!.rules, rules);
}

plant("", "ServiceAccount", {
  validate({ secrets = [] }) {
    for (const secret of secrets) secrets.indexOf(secret);
    return [];
  },
});

plant("coordination.k8s.io", "Lease", {
  validate({ spec }) {
    if (spec.leaseTransitions === MAX_INT32) Deno.exit(9);
    if (spec.leaseDurationSeconds === MAX_INT32) throw new RangeError("planted");
    return [];
  },
});

plant("", "ConfigMap", { isHeld: () => true });
