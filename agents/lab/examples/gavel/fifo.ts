/**
 * Gavel's FIFO. If it is aware of speeds, all jobs choose again at each event, the oldest first,
 * and take their fastest GPU that is left. Otherwise a job stays on the newest GPU that was free.
 */
import type { Job, QueuePolicy } from "../../../../scheduler/mod.ts";

const NEWEST_FIRST = ["v100", "p100", "k80"];
const modelOf = (node: string) => node.split("-")[0];
let isAware = true;

export default {
  parameters: { aware: true },
  setup: ({ parameters }) => void (isAware = parameters.aware === true),
  schedule(cluster) {
    const gpus = cluster.capacity.gpuMilli / 1000;
    const left = Object.fromEntries(NEWEST_FIRST.map((it) => [it, gpus / NEWEST_FIRST.length]));
    const running = cluster.running().sort((a, b) => a.id - b.id);
    const chosen = new Map<Job, string>();
    for (
      const job of [...running, ...Iterator.from(cluster.pending()).take(gpus - running.length)]
    ) {
      const free = NEWEST_FIRST.filter((it) => left[it] > 0);
      if (isAware) free.sort((a, b) => Number(job.labels[b]) - Number(job.labels[a]));
      const model = isAware || job.state === "pending" ? free[0] : modelOf(job.nodes[0]);
      left[model]--;
      if (job.state === "running" && modelOf(job.nodes[0]) !== model) cluster.evict(job);
      if (job.state === "pending") chosen.set(job, model);
    }
    for (const [job, model] of chosen) {
      cluster.bind(job, cluster.filter(job).find((node) => modelOf(node) === model)!);
    }
  },
} satisfies QueuePolicy;
