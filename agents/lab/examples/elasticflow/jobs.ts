/** The own columns of the table of jobs, and the resizing that both elastic policies need. */
import type { Cluster, Job } from "../../../../scheduler/mod.ts";

/** With 1, 2, 4, … GPUs; the speed is 1 with the requested number. */
export function speedsOf({ labels }: Pick<Job, "labels">): number[] {
  return labels.speeds.split("|").map(Number);
}

export function deadlineOf({ labels }: Pick<Job, "labels">): number {
  return 1000 * Number(labels.deadline);
}

export function byDeadline(a: Job, b: Job): number {
  return deadlineOf(a) - deadlineOf(b) || a.id - b.id;
}

/** Gives each job its number of pods. Jobs shrink first, so that the others find room. */
export function applySizes(cluster: Cluster, sizes: ReadonlyMap<Job, number>): void {
  for (const [job, size] of sizes) {
    if (job.state !== "running" || size >= job.nodes.length) continue;
    if (size === 0) cluster.evict(job);
    else cluster.resize(job, size);
  }
  for (const [job, size] of sizes) {
    if (size === 0) continue;
    const fits = job.state === "running" ? cluster.resize(job, size) : cluster.start(job, size);
    if (!fits) throw new Error(`no room for ${size} pods of ${job.name}`);
  }
}
