/** Answers of `balsa advise fit` for the terminal. */
import { escapeControls } from "../../../machine/log.ts";
import { listed } from "../../fork/format_report.ts";
import type { Fit } from "./fit.ts";
import type { Obstacle } from "./obstacles.ts";

/** Maximum number of listed names; the rest are counted. */
const MAX_NAMES = 3;
const ONE_POD = "  note: each change is for the next pod only; check the changed manifest again";

export function formatFits(fits: readonly Fit[]): string {
  return fits.flatMap((fit) => [
    ...verdictLines(fit),
    ...fit.caveats.map((caveat) => `  note: ${caveat}`),
  ]).map((line) => escapeControls(line)).join("\n");
}

function verdictLines({ name, wanted, placements, message, obstacles }: Fit): string[] {
  if (placements.length === wanted) return [`${name}: fits (${placesOf(placements) || "no pods"})`];
  const head = wanted === 1
    ? `${name}: does not fit`
    : `${name}: ${placements.length} of ${wanted} fit`;
  const lines = obstacles.filter(({ changes }) => changes.length > 0).map(formatObstacle);
  if (lines.length > 0 && wanted > 1) lines.push(ONE_POD);
  return [head, `  ${message}`, ...lines];
}

function placesOf(placements: readonly string[]): string {
  const counts = [...Map.groupBy(placements, (name) => name)];
  return listed(
    counts.map(([name, pods]) => pods.length === 1 ? name : `${name} × ${pods.length}`),
    MAX_NAMES,
  );
}

function formatObstacle({ nodes, changes }: Obstacle): string {
  return `  ${listed(nodes, MAX_NAMES)}: ${changes.join("; ")}`;
}
