/** Tiresias as Pollux's baseline: each job has the GPUs and the batch size that its user chose. */
import type { Job, QueuePolicy } from "../../../../scheduler/mod.ts";
import { GPUS_PER_NODE } from "./applications.ts";
import { fixedBatch, inRounds, place } from "./rounds.ts";

/** The authors' setting: 16 GPU hours. */
const THRESHOLD_MILLIS = 16 * 3_600_000;

const gpusOf = (job: Job): number => Number(job.labels.num_replicas);
/** In the order in which they passed the threshold. */
const demoted = new Set<Job>();

export default {
  schedule: inRounds({
    allocate(jobs, nodes) {
      for (const job of jobs) if (job.ranMillis * gpusOf(job) >= THRESHOLD_MILLIS) demoted.add(job);
      for (const job of demoted) if (job.state === "ended") demoted.delete(job);
      const gpus = new Map<Job, number>();
      let left = nodes.length * GPUS_PER_NODE;
      for (const job of [...jobs.filter((job) => !demoted.has(job)), ...demoted]) {
        if (gpusOf(job) > left) continue;
        gpus.set(job, gpusOf(job));
        left -= gpusOf(job);
      }
      return place(gpus, nodes);
    },
    batchOf: fixedBatch,
  }),
} satisfies QueuePolicy;
