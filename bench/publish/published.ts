/** The benches and rows whose results are published. */

export interface Published {
  /** The name of the bench, and of its file in `bench/results`. */
  readonly id: string;
  /** Its name in tables of several benches; absent if it measures no speed. */
  readonly subject?: string;
  readonly flags: string;
  /** In addition, for the published sizes and runs. */
  readonly full?: string;
  /** Instead of `full`, for the smallest sizes. */
  readonly quick: string;
  /** An estimate for two idle cores. */
  readonly minutes: number;
  /** The flag of the command that names its data, and the bench's own flag for it. */
  readonly data?: readonly ["openb" | "kth", string];
}

/**
 * Rows and sizes fit into about an hour. A bench keeps its headlines, and for each measure that
 * Balsa has lost, at least the worst row.
 */
export const PUBLISHED: readonly Published[] = [
  {
    id: "up",
    subject: "`up`",
    flags: "",
    full: "--samples 3",
    quick: "--samples 1 --replicas 20 --idle-seconds 1",
    minutes: 5,
  },
  {
    id: "deployments",
    subject: "whole cluster",
    flags: "",
    full: "--samples 3 --nodes 250 --deployments 40 --replicas 25 --namespaces 40",
    quick: "--nodes 5 --deployments 3 --replicas 4",
    minutes: 11,
  },
  {
    id: "store_kubernetes",
    subject: "store",
    flags: "--only create,list,update-watched,create-three",
    full: "--samples 3",
    quick: "--quick --samples 1",
    minutes: 11,
  },
  {
    id: "store_distant",
    subject: "store, 30 ms apart",
    flags: "",
    full: "--samples 3",
    quick: "--quick --samples 1",
    minutes: 2.5,
  },
  {
    id: "store",
    subject: "store, tiny values",
    flags: "--only put1",
    full: "--samples 3",
    quick: "--quick",
    minutes: 0.5,
  },
  {
    id: "clients",
    subject: "API server",
    flags: "--only create,bind,list,status,lease",
    full: "--samples 3 --requests 1500 --half-load 300",
    quick: "--quick",
    minutes: 6,
  },
  {
    id: "apiserver",
    subject: "API server, tiny objects",
    flags: "--only create-nodes",
    full: "--samples 3",
    quick: "--quick --samples 1",
    minutes: 4,
  },
  {
    id: "charts",
    subject: "scheduler",
    flags: "--only charts",
    full: "--samples 3 --pods 1500",
    quick: "--quick",
    minutes: 10,
  },
  {
    id: "schedulers",
    subject: "schedulers",
    flags: "--alone",
    full: "--samples 3 --only SchedulingBasic,JobBurst,JobBacklog,GangBurst",
    quick: "--only JobBacklog",
    minutes: 9,
  },
  {
    id: "ingress",
    subject: "ingress",
    flags: "",
    full: "--rounds 3",
    quick: "--requests 500",
    minutes: 1,
  },
  {
    id: "simulation",
    flags: "--pods 0 --job-pods 0",
    quick: "--mixes multigpu50",
    minutes: 1,
    data: ["openb", "--data"],
  },
  { id: "reproductions", flags: "", quick: "", minutes: 1, data: ["kth", "--kth"] },
];

export interface Headline {
  readonly id: string;
  /** The end of the row's name. */
  readonly row: string;
  /** Absent for the row's main value. */
  readonly measure?: string;
  readonly what: string;
  /** Its words at the beginning of the README. */
  readonly summary?: string;
}

const CHARTS = "mixed nodes, scheduler process";

const ROLLOUT = "Deployments: rollout, nodes over HTTPS";

export const HEADLINES: readonly Headline[] = [
  { id: "up", row: "time to ready, 3 hollow nodes", what: "`up`: time until ready" },
  { id: "up", row: "resident memory, 3 hollow nodes", what: "`up`: memory when idle" },
  {
    id: "deployments",
    row: ROLLOUT,
    what: "rollout: time",
  },
  {
    id: "deployments",
    row: ROLLOUT,
    measure: "CPU time",
    what: "rollout: CPU time",
    summary: "Kubernetes needs RATIO its CPU time to roll out Deployments on simulated nodes",
  },
  { id: "deployments", row: ROLLOUT, measure: "memory", what: "rollout: memory" },
  {
    id: "store_kubernetes",
    row: "create a pod",
    what: "store: pods created",
    summary: "the store writes pods RATIO as fast as etcd",
  },
  {
    id: "store_kubernetes",
    row: "update a pod, watched with prev_kv",
    what: "store: pods updated",
  },
  {
    id: "clients",
    row: "create a pod",
    what: "API server: pods created",
  },
  {
    id: "clients",
    row: "create a pod",
    measure: "CPU time",
    what: "API server: CPU per create",
    summary: "kube-apiserver needs RATIO the CPU time to create a pod",
  },
  {
    id: "charts",
    row: CHARTS,
    what: "scheduler: pods bound",
  },
  {
    id: "charts",
    row: CHARTS,
    measure: "CPU time",
    what: "scheduler: CPU per pod",
    summary: "kube-scheduler RATIO to bind one of 200 charts on 1,000 nodes",
  },
  { id: "ingress", row: "HTTP/2, 8 × 16", what: "ingress: requests over TLS" },
];

interface MainLoss extends Pick<Headline, "id" | "measure"> {
  readonly text: string;
}

/** The README has each sentence while Balsa loses that measure; FACTOR is that of the worst row. */
export const MAIN_LOSSES: readonly MainLoss[] = [
  {
    id: "store_kubernetes",
    measure: "busiest thread",
    text: "For pods, the store's one thread needs up to FACTOR the time of etcd's busiest, so " +
      "etcd might win on many cores.",
  },
  {
    id: "schedulers",
    measure: "memory",
    text: "With simple pods, the scheduler needs up to FACTOR the memory of its peers.",
  },
  { id: "ingress", text: "nginx is up to FACTOR as fast as the ingress proxy." },
];
