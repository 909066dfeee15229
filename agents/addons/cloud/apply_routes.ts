/** Changes a cloud's routes side by side; one that fails does not hold up the others. */
import type { Route, Routes } from "./provider.ts";

export interface RouteChanges {
  readonly deleted: readonly Route[];
  readonly created: readonly Route[];
}

export interface RouteProblem {
  readonly route: Route;
  readonly message: string;
}

/** @returns routes that could not be created; failed deletions are retried later */
export async function applyRoutes(
  routes: Routes,
  { deleted, created }: RouteChanges,
): Promise<readonly RouteProblem[]> {
  // Deletions go first: a range can move from one node to another.
  await Promise.allSettled(deleted.map((route) => routes.delete(route)));
  const problems: RouteProblem[] = [];
  await Promise.all(created.map(async (route) => {
    try {
      await routes.create(route);
    } catch (error) {
      problems.push({ route, message: error instanceof Error ? error.message : String(error) });
    }
  }));
  return problems;
}
