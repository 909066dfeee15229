/** PURE. The nodes of one size on which a recorded schedule fits. */

/** Amounts of a job on one of its nodes. */
export type Share = readonly [cpuMilli: number, memoryBytes: number, gpus: number];

export interface RecordedJob {
  readonly nodes: number;
  readonly share: Share;
  /** Of its GPUs; "" = any. */
  readonly model: string;
  readonly startMillis: number;
  readonly endMillis: number;
}

/**
 * Starts each job at its recorded time on the first nodes with room, and adds nodes if there are
 * too few.
 * @param size amounts of a node, in the order of `Share`
 * @returns the GPU model of each node; "" = no job needed a certain one
 */
export function nodesNeeded(jobs: readonly RecordedJob[], size: readonly number[]): string[] {
  const events = jobs.flatMap((job) => [
    { job, atMillis: job.startMillis, isStart: true },
    { job, atMillis: Math.max(job.endMillis, job.startMillis + 1), isStart: false },
  ]).sort((a, b) => a.atMillis - b.atMillis || Number(a.isStart) - Number(b.isStart));
  const [cpus, bytes, gpus]: number[][] = [[], [], []];
  const change = (node: number, { share }: RecordedJob, sign: 1 | -1) => {
    cpus[node] = (cpus[node] ?? size[0]) + sign * share[0];
    bytes[node] = (bytes[node] ?? size[1]) + sign * share[1];
    gpus[node] = (gpus[node] ?? size[2]) + sign * share[2];
  };
  const models: string[] = [];
  const running = new Map<RecordedJob, number[]>();
  for (const { job, isStart } of events) {
    if (!isStart) {
      for (const node of running.get(job)!) change(node, job, 1);
      running.delete(job);
      continue;
    }
    const [cpuMilli, memoryBytes, gpuCount] = job.share;
    const taken: number[] = [];
    for (let node = 0; taken.length < job.nodes; node++) {
      const isFull = node < cpus.length &&
        (cpus[node] < cpuMilli || bytes[node] < memoryBytes || gpus[node] < gpuCount);
      if (isFull || job.model && models[node] && models[node] !== job.model) continue;
      models[node] ||= job.model;
      change(node, job, -1);
      taken.push(node);
    }
    running.set(job, taken);
  }
  return models;
}
