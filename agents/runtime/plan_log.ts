/** One log line for the actions that a runner has planned for an object. */
import { isVerbose, type Log, VERBOSITY } from "../machine/log.ts";
import type { Action } from "./controller.ts";

/** A plan can delete thousands of pods; more would not be read in one line. */
const MAX_ACTIONS = 20;

/** Check this before the actions are described, so that a disabled level builds nothing. */
export function logsPlans(): boolean {
  return isVerbose(VERBOSITY.plans);
}

/**
 * Equal actions are counted. A plan without actions is a debug message.
 * @param actions verbs and names, never the content of objects
 */
export function logPlan(
  log: Log | undefined,
  runner: string,
  object: string,
  actions: readonly string[],
): void {
  const counted = Array.from(
    Map.groupBy(actions, (text) => text),
    ([text, { length }]) => length === 1 ? text : `${text} (${length} times)`,
  );
  const rest = counted.splice(MAX_ACTIONS).length;
  if (rest > 0) counted.push(`${rest} more`);
  const level = actions.length === 0 ? "debug" : "info";
  log?.(level, "planned", { runner, object, actions: counted.join("; ") || "none" });
}

/** A controller's action; a batch has one text per write. */
export function describeAction(action: Action): readonly string[] {
  switch (action.kind) {
    case "batch":
      return action.writes.flatMap(describeAction);
    case "call":
      return ["call"];
    case "event":
      return [`event ${action.reason}`];
    case "requeue":
      return [`requeue in ${Math.ceil(action.afterMillis / 1000)}s`];
    case "deleteCollection":
      return [`delete all ${action.resource.plural}`];
    case "create":
    case "update":
    case "patch":
    case "delete": {
      const name = action.kind === "patch"
        ? action.place.name
        : action.object.metadata.name ?? action.object.metadata.generateName;
      const part = "subresource" in action && action.subresource ? `/${action.subresource}` : "";
      return [`${action.kind} ${action.resource.plural}/${name}${part}`];
    }
  }
}
