/** PURE. An action on a pod for the log, without commands and variables, which can be secret. */
import type { PodAction } from "./plan_pod.ts";

export function describeAction(action: PodAction): string {
  switch (action.kind) {
    case "runSandbox":
      return `runSandbox (attempt ${action.attempt})`;
    case "startContainer":
      return `startContainer ${action.container.name} (attempt ${action.attempt})`;
    case "stopContainer":
      return `stopContainer ${action.container.name} (${action.reason})`;
    case "stopSandbox":
    case "removeSandbox":
    case "removeContainer":
      return `${action.kind} ${action.id}`;
    case "resizePod":
    case "deletePod":
      return action.kind;
  }
}
