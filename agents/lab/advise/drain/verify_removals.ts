/** Decides by drains in a fork whether nodes can be removed, alone and together. */
import { cordon, drain, type Drained } from "./drain.ts";
import type { Rehearsal } from "./rehearsal.ts";

export type DrainedNode = Drained & { readonly node: string };

/** Up to this number of failed nodes, some get another attempt. */
const FEW = 4;

/** Leaves the rehearsal as it was. */
export async function drainAlone(rehearsal: Rehearsal, node: string) {
  const start = rehearsal.mark();
  const drained = await drain(rehearsal, node, "rewind");
  await rehearsal.rewind(start);
  return drained;
}

/**
 * Cordons all nodes and drains them in order. If some drains fail, it starts again with fewer nodes.
 * @returns the drains of the run in which all succeeded
 */
export async function drainTogether(
  rehearsal: Rehearsal,
  wanted: readonly string[],
): Promise<DrainedNode[]> {
  const start = rehearsal.mark();
  for (let order = wanted;;) {
    rehearsal.releasePods();
    await cordon(rehearsal, order);
    const [done, failed]: [DrainedNode[], string[]] = [[], []];
    for (const node of order) {
      const before = rehearsal.mark();
      const drained = await drain(rehearsal, node);
      if (drained.blockers.length === 0) done.push({ ...drained, node });
      else {
        failed.push(node);
        await rehearsal.rewind(before);
      }
    }
    if (failed.length === 0) return done;
    await rehearsal.rewind(start);
    // A node that stays takes pods of others, so some of those that failed can still be removed.
    const staying = failed.length > FEW ? failed : failed.slice(-Math.ceil(failed.length / 2));
    order = order.filter((node) => !staying.includes(node));
  }
}
