/**
 * GangScheduling: pods of a group wait until there are enough of them, and start together. The gate
 * is in `groups/pod_groups.ts`, as a spec does not contain the size of its group.
 * Source: Kubernetes v1.36 scheduler plugin GangScheduling (alpha).
 */

import type { Plugin } from "./plugin.ts";

export const GANG_SCHEDULING = "GangScheduling";

export function createGangScheduling(): Plugin {
  return {
    name: GANG_SCHEDULING,
    hint(pod, event) {
      // The domains of a topology can have changed, or a nominated node is lost.
      if (event.resource === "node") return event.change === "labels" || event.change === "delete";
      return event.resource === "podGroup" && event.group === pod.group;
    },
  };
}
