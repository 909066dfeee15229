/** Earliest deadline first: a job gets as many GPUs as it can use, in powers of two. */
import type { Job, QueuePolicy } from "../../../../scheduler/mod.ts";
import { applySizes, byDeadline } from "./jobs.ts";

const policy: QueuePolicy = {
  schedule(cluster) {
    let free = cluster.capacity.gpuMilli / 1000;
    const sizes = new Map<Job, number>();
    for (const job of [...cluster.running(), ...cluster.pending()].sort(byDeadline)) {
      const size = Math.min(job.maxPods, 2 ** Math.floor(Math.log2(free)));
      sizes.set(job, size);
      free -= size;
    }
    applySizes(cluster, sizes);
  },
};

export default policy;
