/** The output of one run. Plain data; times count from the start of the measured phase. */

/** A measured pod. */
export interface PodTimes {
  /** Creation of the pod, or of its Job: a queue such as Kueue holds back Jobs, not pods. */
  readonly createdMicros: number;
  /** null = it was not bound. */
  readonly boundMicros: number | null;
}

/** Requests of one kind that the scheduler's programs sent. */
export interface RequestCount {
  /** `POST pods/binding` */
  readonly kind: string;
  readonly count: number;
  /** Responses with status 409. */
  readonly conflicts: number;
  /** Responses with other errors, except for 404. */
  readonly failures: number;
  /** Sum of the times from the request's head to its response. */
  readonly serverMicros: number;
}

export interface Requests {
  readonly kinds: readonly RequestCount[];
  /** Requests per second at which a program seems to be limited; null = none is. */
  readonly limitPerSecond: number | null;
}

/** CPU time in the measured phase, and memory; null = unknown on this system or for this cluster. */
export interface Usage {
  readonly schedulerCpuSeconds: number | null;
  readonly schedulerPeakBytes: number | null;
  /** API server, store, controllers, simulated nodes, load and meters. */
  readonly controlPlaneCpuSeconds: number | null;
  /** Time in which the API server's thread was running. */
  readonly serverBusySeconds: number | null;
  /** Of all other processes of the machine. */
  readonly otherCpuSeconds: number | null;
}

/** Bindings that broke one rule. */
export interface Violation {
  /** Name of the scheduler plugin that checks it, or `Gang`. */
  readonly rule: string;
  readonly count: number;
  /** The first one. */
  readonly example: string;
}

/** Means over the measured phase if pods end, otherwise the state at its end. */
export interface Placement {
  readonly usedNodes: number;
  readonly cpuPercent: number;
  readonly memoryPercent: number;
  /** null without GPUs. */
  readonly gpuPercent: number | null;
  /** Standard deviation of the nodes' allocated shares of CPU, in percentage points. */
  readonly imbalancePercent: number;
  /** Bound pods that were deleted before their end. */
  readonly preemptions: number;
}

export interface Measurements {
  readonly nodes: number;
  /** From the start of the run until the API server responded and all nodes existed. */
  readonly readyMillis: number;
  /** Length of the measured phase, in the time of the `Pace`. */
  readonly elapsedMicros: number;
  /** The same in real time. */
  readonly wallMicros: number;
  readonly pods: readonly PodTimes[];
  /** null for a given cluster. */
  readonly requests: Requests | null;
  readonly usage: Usage;
  readonly placement: Placement;
  readonly violations: readonly Violation[];
  /** Facts that limit the result, such as an end with waiting pods. */
  readonly notes: readonly string[];
}
