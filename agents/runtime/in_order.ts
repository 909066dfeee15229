/** PURE. Dependencies between the actions of a plan. */
import type { Action } from "./controller.ts";

/**
 * Lets `actions` depend on `needs`, which come earlier in the plan. Dependencies refer to the
 * identity of actions, so this changes `actions` instead of copying them.
 */
export function after<T extends Action>(
  needs: readonly Action[],
  actions: readonly T[],
): readonly T[] {
  if (needs.length === 0) return actions;
  for (const action of actions) action.needs = action.needs?.concat(needs) ?? needs;
  return actions;
}

/** Joins steps, each of which is performed only if all earlier steps have succeeded. */
export function inOrder<Steps extends readonly (readonly Action[])[]>(
  ...steps: Steps
): Steps[number][number][] {
  let actions: Action[] = [];
  for (const step of steps) actions = actions.concat(after(actions, step));
  return actions;
}
