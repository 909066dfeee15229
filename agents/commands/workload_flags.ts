/** The flags that name a workload, for each command that takes one. */
import type { TableValues } from "../../store/base/flags/flag_table.ts";
import {
  boolean,
  file,
  integer,
  optional,
  path,
  repeatable,
  single,
  text,
} from "../../store/base/flags/flag_types.ts";
import type { WorkloadSource } from "../lab/workloads/load_workload.ts";
import { parsePeriod } from "../lab/workloads/traces/period.ts";
import { percent } from "../flags/experiment_flags.ts";
import { seconds } from "../flags/types.ts";
import { CLUSTER_SOURCE_FLAGS } from "./source_flags.ts";

export const WORKLOAD_FLAGS = {
  "trace": [
    repeatable(path),
    "",
    "files of a published trace, or their directory: Alibaba 2018, openb, GFS or ASI, " +
    "Azure packing 2020, Google 2019, Philly, Helios, Acme, the Standard Workload Format (.swf), " +
    "Slurm's sacct, Batsim, scheduler_perf; plain, gzip or zstd",
  ],
  "sample": [percent, "100", "use this % of the trace's nodes and pods, chosen at random"],
  "period": [
    optional(single("DAY..DAY", parsePeriod)),
    "",
    "use the pods of the trace that arrive on these days, e.g. 2020-09-01..2020-09-26",
  ],
  "machines": [
    optional(integer(1, 1_000_000)),
    "",
    "number of nodes to create, if the trace doesn't contain them (default: as many as needed)",
  ],
  "workload": [
    optional(text),
    "",
    "workload to use from a file with several: a virtual cluster of Helios, a partition of " +
    "Slurm, or e.g. SchedulingBasic/500Nodes of scheduler_perf",
  ],
  "nodes": [
    file,
    "",
    "nodes of a trace: CSV as in Alibaba's openb trace; also for the pods of --manifests or --trace",
  ],
  "pods": [
    file,
    "",
    "CSV of jobs (arrival, duration, gpus), or of pods as in Alibaba's openb trace",
  ],
  ...CLUSTER_SOURCE_FLAGS,
  "cluster": [boolean, "false", "read the running cluster of the default kubeconfig"],
} as const;

export const CONTROLLERS_FLAGS = {
  "with-controllers": [
    boolean,
    "false",
    "run the objects of --cluster or --snapshot, or plain Pods, on the API server and controllers " +
    "of a cluster; manifests with a controller always run there",
    "controllers",
  ],
  "duration": [
    optional(seconds),
    "",
    "virtual time after which a run with controllers ends (default: when the given Jobs and Pods " +
    "have ended; 24h for endless activity)",
    "durationSeconds",
  ],
} as const;

/** @returns the problems of the flags that name a workload */
export function checkWorkloadFlags(flags: TableValues<typeof WORKLOAD_FLAGS>): string[] {
  if (sourceOf(flags) === null) return [NAME_ONE_WORKLOAD];
  const { sample, period, machines, workload } = flags;
  const ofTraces = { sample: sample === 100 ? null : sample, period, machines, workload };
  return Object.entries(flags.trace.length === 0 ? ofTraces : {})
    .flatMap(([name, value]) => value === null ? [] : [`--${name} needs --trace`]);
}

const NAME_ONE_WORKLOAD =
  "name one workload: --trace, --nodes with --pods, --manifests, --recording, --cluster, or --snapshot";

/** @returns null if the flags name no workload, or several */
export function sourceOf(
  flags: TableValues<typeof WORKLOAD_FLAGS>,
): WorkloadSource | null {
  const { nodes, pods, trace, manifests, cluster, kubeconfig, context, recording, snapshot } =
    flags;
  const sources: WorkloadSource[] = [];
  if (nodes !== null && pods !== null) sources.push({ kind: "tables", nodes, pods });
  if (trace.length > 0) {
    const { sample, machines, workload, period } = flags;
    const options = { part: sample / 100, seed: 1, machines, workload, period };
    sources.push({ kind: "trace", paths: trace, options, nodes });
  }
  if (manifests.length > 0) {
    sources.push({ kind: "manifests", files: manifests, nodes: pods === null ? nodes : null });
  }
  if (recording !== null) sources.push({ kind: "recording", file: recording });
  if (snapshot !== null) sources.push({ kind: "snapshot", file: snapshot });
  const isOnlyKubeconfig = (kubeconfig ?? context) !== null && sources.length === 0 &&
    (nodes ?? pods) === null;
  if (cluster || isOnlyKubeconfig) sources.push({ kind: "cluster", kubeconfig, context });
  const [source] = sources;
  if (sources.length !== 1) return null;
  const isUnused = pods !== null && source.kind !== "tables" ||
    nodes !== null && !("nodes" in source);
  return isUnused ? null : source;
}
