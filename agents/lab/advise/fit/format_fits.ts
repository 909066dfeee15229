/** Answers of `balsa advise fit` for the terminal. */
import type { Fit, Obstacle } from "./fit.ts";

/** Maximum number of listed names; the rest are counted. */
const MAX_NAMES = 3;

export function formatFits(fits: readonly Fit[]): string {
  return fits.map(({ name, wanted, placements, message, obstacles }) => {
    if (placements.length === wanted) return `${name}: fits (${placesOf(placements)})`;
    const head = wanted === 1
      ? `${name}: does not fit`
      : `${name}: ${placements.length} of ${wanted} fit`;
    const lines = obstacles.filter(({ changes }) => changes.length > 0).map(formatObstacle);
    return [head, `  ${message}`, ...lines].join("\n");
  }).join("\n");
}

function placesOf(placements: readonly string[]): string {
  const counts = [...Map.groupBy(placements, (name) => name)];
  return listed(
    counts.map(([name, pods]) => pods.length === 1 ? name : `${name} × ${pods.length}`),
  );
}

function formatObstacle({ nodes, changes }: Obstacle): string {
  return `  ${listed(nodes)}: ${changes.join("; ")}`;
}

function listed(names: readonly string[]): string {
  const more = names.length - MAX_NAMES;
  return more > 0 ? `${names.slice(0, MAX_NAMES).join(", ")} and ${more} more` : names.join(", ");
}
