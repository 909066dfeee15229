/** The flags that name a workload, for each command that takes one. */
import {
  boolean,
  file,
  integer,
  optional,
  path,
  repeatable,
  text,
} from "../../store/flags/flag_types.ts";
import type { WorkloadSource } from "../lab/simulation/load_workload.ts";
import { percent } from "../flags/experiment_flags.ts";
import { seconds } from "../flags/types.ts";

export const WORKLOAD_FLAGS = {
  "trace": [
    repeatable(path),
    "",
    "files of a published trace, or their directory: Alibaba 2018, openb, GFS or ASI, " +
    "Azure packing 2020, Google 2019, Philly, scheduler_perf; plain, gzip or zstd",
  ],
  "part": [percent, "100", "use this % of the trace's nodes and pods, chosen at random"],
  "machines": [
    optional(integer(1, 1_000_000)),
    "",
    "number of nodes to create, if the trace doesn't contain them (default: as many as needed)",
  ],
  "workload": [
    optional(text),
    "",
    "workload to use from a file with several, e.g. SchedulingBasic/500Nodes of scheduler_perf",
  ],
  "nodes": [
    file,
    "",
    "nodes of a trace: CSV as in Alibaba's openb trace; also for the pods of --manifests",
  ],
  "pods": [file, "", "pods of a trace: CSV as in Alibaba's openb trace"],
  "manifests": [
    repeatable(path),
    "",
    "Kubernetes objects instead of a trace: nodes, pods, Deployments, …, as of kubectl get -o yaml",
  ],
  "cluster": [
    boolean,
    "false",
    "use the nodes and pods of a running cluster instead of a trace",
  ],
  "kubeconfig": [
    file,
    "",
    "kubeconfig for --cluster (default: KUBECONFIG, .balsa/kubeconfig or ~/.kube/config)",
  ],
  "snapshot": [
    file,
    "",
    "use the nodes and pods of an etcd snapshot: a file of etcdctl snapshot save",
  ],
} as const;

export const CONTROLLERS_FLAGS = {
  "controllers": [
    boolean,
    "false",
    "run the objects of --manifests, --cluster or --snapshot on the API server and controllers of " +
    "a cluster: CronJobs fire, Jobs continue, Deployments are rolled out",
  ],
  "duration": [
    seconds,
    "24h",
    "virtual time after which a run with --controllers ends, if there is still activity",
    "durationSeconds",
  ],
} as const;

export const NAME_ONE_WORKLOAD =
  "name one workload: --trace, --nodes with --pods, --manifests, --cluster, or --snapshot";

export interface WorkloadFlags {
  readonly nodes: string | null;
  readonly pods: string | null;
  readonly trace: readonly string[];
  readonly part: number;
  readonly machines: number | null;
  readonly workload: string | null;
  readonly manifests: readonly string[];
  readonly cluster: boolean;
  readonly kubeconfig: string | null;
  readonly snapshot: string | null;
}

/** @returns null if the flags name no workload, or several */
export function sourceOf(flags: WorkloadFlags): WorkloadSource | null {
  const { nodes, pods, trace, manifests, cluster, kubeconfig, snapshot } = flags;
  const sources: WorkloadSource[] = [];
  if (nodes !== null && pods !== null) sources.push({ kind: "tables", nodes, pods });
  if (trace.length > 0) {
    const { part, machines, workload } = flags;
    const options = { part: part / 100, seed: 1, machines, workload };
    sources.push({ kind: "trace", paths: trace, options });
  }
  if (manifests.length > 0) {
    sources.push({ kind: "manifests", files: manifests, nodes: pods === null ? nodes : null });
  }
  if (cluster) sources.push({ kind: "cluster", kubeconfig });
  if (snapshot !== null) sources.push({ kind: "snapshot", file: snapshot });
  return sources.length === 1 ? sources[0] : null;
}
