/** Selects the running jobs that have to leave for a pending job to fit. */
import type { JobRecord } from "./job.ts";
import type { Seating } from "./seating.ts";

/**
 * See `Cluster.victims`.
 * @param candidates running jobs, without duplicates
 */
export function findVictims(
  seating: Seating,
  job: JobRecord,
  candidates: readonly JobRecord[],
  untilMillis: number,
): JobRecord[] | null {
  const fits = () => seating.fits(job, job.whole, untilMillis);
  if (fits()) return [];
  if (!mightFitWithout(seating, job, candidates)) return null;
  const lifted: JobRecord[] = [];
  try {
    do {
      if (lifted.length === candidates.length) return null;
      const next = candidates[lifted.length];
      seating.lift(next.seats);
      lifted.push(next);
    } while (!fits());
    for (let at = lifted.length - 2; at >= 0; at--) {
      seating.putBack(lifted[at].seats);
      if (fits()) lifted.splice(at, 1);
      else seating.lift(lifted[at].seats);
    }
    return lifted;
  } finally {
    for (const { seats } of lifted) seating.putBack(seats);
  }
}

/** Counts slots without changing the table: in a long queue, most searches end here. */
function mightFitWithout(
  seating: Seating,
  job: JobRecord,
  candidates: readonly JobRecord[],
): boolean {
  const byNode = Map.groupBy(candidates.flatMap(({ seats }) => seats), (it) => it.nodeName);
  return seating.partsOf(job).every(({ room, pods }) => {
    let { total } = room.refresh();
    for (const [nodeName, seats] of byNode) {
      const row = seating.table.rowOf(nodeName);
      if (room.admits[row] !== 1) continue;
      total -= room.demand.load(row).slots();
      for (const { step } of seats) room.demand.add(step.spec, 1, step.gpus);
      total += room.demand.slots();
    }
    return total >= pods.length;
  });
}
