/**
 * Permission checks within a write. They use the whole chain of authorizers, and wait for its
 * webhooks, although the code that makes them is synchronous, such as a CEL expression.
 */
import type { AccessAttributes, Authorizer, Decision } from "./authorize.ts";

export type Decide = (access: AccessAttributes) => Decision;

/** Ends a run of a check that needs a webhook's decision. */
class Undecided extends Error {
  constructor(readonly key: string, readonly pending: Promise<Decision>) {
    super("an authorization webhook has not responded yet");
  }
}

/**
 * Runs `check`. If it needs a decision that is not known yet, the run is abandoned, and repeated
 * when the decision has arrived. So `check` must have no effects before its last decision, must not
 * catch errors of `decide`, and should need few decisions: see `inOrder` for a list.
 * @returns a Promise only if a webhook has to be called
 * Errors: throws or rejects as `check` does.
 */
export function withDecisions<T>(
  authorizer: Authorizer,
  check: (decide: Decide) => T,
): T | Promise<T> {
  // A webhook's own cache can be disabled, and never holds failures.
  let awaited: Map<string, Decision> | undefined;
  const decide: Decide = (access) => {
    const decision = awaited?.get(JSON.stringify(access)) ?? authorizer.decide(access);
    if (decision instanceof Promise) throw new Undecided(JSON.stringify(access), decision);
    return decision;
  };
  const run = (): T | Promise<T> => {
    try {
      return check(decide);
    } catch (error) {
      if (!(error instanceof Undecided)) throw error;
      return error.pending.then((decision) => {
        (awaited ??= new Map()).set(error.key, decision);
        return run();
      });
    }
  };
  return run();
}

/**
 * Maps a list, one item after the other.
 * @returns a Promise only if `step` returns one
 */
export function inOrder<Item, T>(
  items: readonly Item[],
  step: (item: Item, index: number) => T | Promise<T>,
): T[] | Promise<T[]> {
  const results: T[] = [];
  const finish = async (pending: Promise<T>): Promise<T[]> => {
    results.push(await pending);
    for (let at = results.length; at < items.length; at++) results.push(await step(items[at], at));
    return results;
  };
  for (let at = 0; at < items.length; at++) {
    const result = step(items[at], at);
    if (result instanceof Promise) return finish(result);
    results.push(result);
  }
  return results;
}
