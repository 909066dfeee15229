/**
 * SchedulingGates: a pod with gates doesn't enter the active queue.
 * Source: Kubernetes v1.36 scheduler plugin SchedulingGates.
 */

import type { Plugin } from "./plugin.ts";

export function createSchedulingGates(): Plugin {
  return {
    name: "SchedulingGates",
    gate({ schedulingGates }) {
      if (schedulingGates.length === 0) return null;
      return `waiting for scheduling gates: [${schedulingGates.join(" ")}]`;
    },
    hint: (pod, event) =>
      event.resource === "pod" && event.change === "gatesEliminated" &&
      event.after?.uid === pod.uid,
  };
}
