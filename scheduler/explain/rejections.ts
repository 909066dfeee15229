/** Checks one node for one pod with each filter, as if it were the only one. */
import { type Cycle, DETAIL_MASK, FEASIBLE, isRejection, verdictMark } from "../plugins/plugin.ts";
import type { Profile } from "../plugins/profile.ts";

/** @returns the reasons by the name of the plugin; empty = the pod fits */
export function rejectionsAt(row: number, profile: Profile, cycle: Cycle): Map<string, string> {
  const { table, verdicts } = cycle;
  const rejections = new Map<string, string>();
  for (const plugin of profile.filters) {
    const run = plugin.prepareFilter!(cycle);
    if (run === null) continue;
    if (isRejection(run)) {
      rejections.set(plugin.name, run.reject);
      continue;
    }
    verdicts[row] = FEASIBLE;
    run.filter(verdicts, { from: row, to: row + 1 }, verdictMark(1));
    if (verdicts[row] !== FEASIBLE) {
      rejections.set(plugin.name, run.reasons(verdicts[row] & DETAIL_MASK).join(", "));
    } else if (run.onlyNodes?.has(table.nodeName(row)) === false) {
      rejections.set(plugin.name, "the pod requires another node");
    }
  }
  return rejections;
}
