/** The benches and rows whose results are published. */

export interface Published {
  /** The name of the bench, and of its file in `bench/results`. */
  readonly id: string;
  /** Its name in tables of several benches; absent if it measures no speed. */
  readonly subject?: string;
  readonly flags: string;
  /** In addition, for the smallest sizes. */
  readonly quick: string;
  /** On two idle cores. */
  readonly minutes: number;
  /** The flag of the command that names its data, and the bench's own flag for it. */
  readonly data?: readonly ["openb" | "kth", string];
}

/** Of the benches with tiny objects, only the rows in which Balsa has lost a figure. */
export const PUBLISHED: readonly Published[] = [
  {
    id: "up",
    subject: "`up`",
    flags: "--idle-seconds 10",
    quick: "--samples 1 --replicas 20 --idle-seconds 1",
    minutes: 2,
  },
  {
    id: "deployments",
    subject: "whole cluster",
    flags: "",
    quick: "--nodes 5 --deployments 3 --replicas 4",
    minutes: 4,
  },
  {
    id: "store_kubernetes",
    subject: "store",
    flags: "",
    quick: "--quick --samples 1",
    minutes: 20,
  },
  {
    id: "store",
    subject: "store, tiny values",
    flags: "--only put1",
    quick: "--quick",
    minutes: 1,
  },
  {
    id: "clients",
    subject: "API server",
    flags: "--only create,bind,list,status,apply,create-watched,lease",
    quick: "--quick",
    minutes: 5,
  },
  {
    id: "apiserver",
    subject: "API server, tiny objects",
    flags: "--samples 1 --only list-delay,create-nodes,apply",
    quick: "--quick",
    minutes: 4,
  },
  { id: "charts", subject: "scheduler", flags: "--only charts", quick: "--quick", minutes: 3 },
  { id: "ingress", subject: "ingress", flags: "--rounds 3", quick: "--requests 500", minutes: 1 },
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

const [START, ROLLOUT] = ["start", "rollout"].map((phase) =>
  `Deployments: ${phase}, nodes over HTTPS`
);

export const HEADLINES: readonly Headline[] = [
  { id: "up", row: "time to ready, 3 hollow nodes", what: "`up`: time until ready" },
  { id: "up", row: "resident memory, 3 hollow nodes", what: "`up`: memory when idle" },
  { id: "deployments", row: START, what: "Deployments: time until ready" },
  { id: "deployments", row: ROLLOUT, what: "rollout: time" },
  { id: "deployments", row: ROLLOUT, measure: "CPU time", what: "rollout: CPU time" },
  { id: "deployments", row: ROLLOUT, measure: "memory", what: "rollout: memory" },
  {
    id: "store_kubernetes",
    row: "create a pod",
    what: "store: pods created",
    summary: "the store creates pods RATIO as fast as etcd",
  },
  {
    id: "store_kubernetes",
    row: "update a pod, watched with prev_kv",
    what: "store: pods updated",
  },
  { id: "store_kubernetes", row: "get a pod", what: "store: pods read" },
  {
    id: "clients",
    row: "create a pod",
    what: "API server: pods created",
    summary: "the API server RATIO as fast as kube-apiserver",
  },
  { id: "clients", row: "create a pod", measure: "CPU time", what: "API server: CPU per create" },
  { id: "clients", row: "patch a pod's status: running", what: "API server: status patches" },
  {
    id: "charts",
    row: CHARTS,
    what: "scheduler: pods bound",
    summary: "the scheduler binds them RATIO as fast as kube-scheduler",
  },
  { id: "charts", row: CHARTS, measure: "CPU time", what: "scheduler: CPU per pod" },
  {
    id: "ingress",
    row: "HTTP/2, 8 × 16",
    what: "ingress: requests over TLS",
    summary: "the ingress proxy is RATIO as fast as nginx",
  },
];
