/** Budgets of time per turn whose pauses don't depend on the machine's speed. */
import type { Clock } from "../../agents/machine/clock.ts";
import { TurnBudget } from "../../agents/machine/turns/budget.ts";

/** Each check of the budget counts as a millisecond of work; a turn lasts one on the clock. */
export function countedTurns(clock: Pick<Clock, "after">, checksPerTurn: number): TurnBudget {
  let checks = 0;
  const afterTurn = (action: () => void) => void clock.after(1, action);
  return new TurnBudget({ nowMillis: () => checks++, afterTurn }, checksPerTurn);
}
