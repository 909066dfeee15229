/** Logs the scheduler's decision for each pod. */
import type { Action, PodRow } from "../../scheduler/mod.ts";
import type { Log } from "../machine/log.ts";
import { logPlan } from "../runtime/plan_log.ts";

export function logDecisions(log: Log | undefined, actions: readonly Action[]): void {
  for (const action of actions) {
    logPlan(log, "scheduler", keyOf(action.entry.pod), describe(action));
  }
}

function describe(action: Action): readonly string[] {
  if (action.kind === "bind") return [`bind to ${action.nodeName}`];
  return [
    `reject: ${action.message}`,
    ...action.nominatedNode ? [`nominate ${action.nominatedNode}`] : [],
    ...action.victims.map((victim) => `preempt ${keyOf(victim)}`),
  ];
}

function keyOf({ name, template }: PodRow): string {
  return `${template.spec.namespace}/${name}`;
}
