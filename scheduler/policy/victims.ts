/** Selects the running jobs that have to leave for a pending job to fit. */
import type { JobRecord, PodAllocation } from "./jobs/job.ts";
import type { Allocator } from "./allocation/allocator.ts";

/**
 * See `Cluster.victims`.
 * @param candidates running jobs, without duplicates
 */
export function findVictims(
  allocator: Allocator,
  job: JobRecord,
  candidates: readonly JobRecord[],
  untilMillis: number,
): JobRecord[] | null {
  const fits = () => allocator.fits(job, job.whole, untilMillis);
  if (fits()) return [];
  if (!mightFitWithout(allocator, job, candidates)) return null;
  const withdrawn: JobRecord[] = [];
  try {
    do {
      if (withdrawn.length === candidates.length) return null;
      const next = candidates[withdrawn.length];
      allocator.withdraw(next.allocations);
      withdrawn.push(next);
    } while (!fits());
    for (let at = withdrawn.length - 2; at >= 0; at--) {
      allocator.restore(withdrawn[at].allocations);
      if (fits()) withdrawn.splice(at, 1);
      else allocator.withdraw(withdrawn[at].allocations);
    }
    return withdrawn;
  } finally {
    for (const { allocations } of withdrawn) allocator.restore(allocations);
  }
}

/** Counts slots without changing the table: in a long queue, most searches end here. */
export function mightFitWithout(
  allocator: Allocator,
  job: JobRecord,
  candidates: readonly JobRecord[],
): boolean {
  const byNode = new Map<string, PodAllocation[]>();
  for (const { allocations } of candidates) {
    for (const allocation of allocations) {
      const others = byNode.get(allocation.nodeName);
      if (others === undefined) byNode.set(allocation.nodeName, [allocation]);
      else others.push(allocation);
    }
  }
  return allocator.partsOf(job).every(({ capacity, pods }) => {
    let { total } = capacity.refresh();
    for (const [nodeName, allocations] of byNode) {
      const row = allocator.table.rowOf(nodeName);
      if (capacity.admits[row] !== 1) continue;
      total -= capacity.slotsNow(row);
      capacity.demand.load(row);
      for (const { step } of allocations) capacity.demand.add(step.spec, 1, step.gpus);
      total += capacity.demand.slots();
      if (total >= pods.length) break;
    }
    return total >= pods.length;
  });
}
