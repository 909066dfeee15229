/** `balsa benchmark`: measures schedulers on the same workloads. */
import type { FlagValues } from "../../store/base/flags/flag_table.ts";
import {
  boolean,
  choice,
  file,
  integer,
  list,
  name,
  optional,
  path,
  repeatable,
  single,
  text,
} from "../../store/base/flags/flag_types.ts";
import { percent, positive, QUOTAS_FLAG, TIME_FLAGS } from "../flags/experiment_flags.ts";
import { KUBECONFIG_FLAG } from "../flags/kubeconfig_flag.ts";
import { millis, pair } from "../flags/types.ts";
import type { Threshold } from "../lab/benchmark/report/gate.ts";
import type { WorkloadSource } from "../lab/workloads/load_workload.ts";
import { startCommand } from "../machine/start_command.ts";
import { defineCommand } from "./command.ts";
import { sourceOf, WORKLOAD_FLAGS } from "./workload_flags.ts";

const parameter = single<readonly [string, number]>("NAME=NUMBER", (given) => {
  const [, name, digits] = /^(\w+)=(\d{1,7})$/.exec(given) ?? [];
  return name === undefined
    ? { problem: "must be NAME=NUMBER, with a number from 0 to 9999999" }
    : { value: [name, Number(digits)] };
});

const threshold = single<Threshold>("METRIC>=NUMBER", (given) => {
  const [, metric, sign, digits] = /^(\w+) *([<>])= *(\d+(?:\.\d+)?)$/.exec(given) ?? [];
  return metric === undefined
    ? { problem: "must be METRIC>=NUMBER or METRIC<=NUMBER, in quotes for the shell" }
    : { value: { metric, isMinimum: sign === ">", value: Number(digits) } };
});

// deno-fmt-ignore
const sections = {
  "Schedulers": {
    "scheduler": [list(name), "balsa", "profiles to compare with the first one: a name, a YAML file, a policy such as sjf or mine.ts, or NAME=PATH for a profile with another program, e.g. kube-scheduler=./mine", "schedulers"],
    "program": [repeatable(pair), "", "path of a profile's program, e.g. kueue=./manager; repeatable (default: found on PATH)", "programs"],
    "install": [repeatable(pair), "", "manifests that a profile needs, a file or a directory, e.g. kueue=manifests.yaml; repeatable"],
    "qps": [integer(1, 1_000_000), "5000", "requests per second that each program of a scheduler can send"],
    "list": [boolean, "false", "print the built-in profiles and the workloads"],
    "print-profile": [optional(name), "", "print a built-in profile as YAML, as the start of your own"],
  },
  "Workloads": {
    "workload": [list(text), "", "workloads, or cases with all their sizes; with --trace, also a part of it, as in balsa simulate (default: SchedulingBasic/5000Nodes_3000Pods)", "workloads"],
    "config": [file, "", "take the workloads from this performance-config.yaml of scheduler_perf"],
    "labels": [list(name), "", "run only the workloads of --config that have all these labels, and none with a minus, e.g. short,-performance"],
    "set": [list(parameter), "", "change parameters of the workloads, e.g. initNodes=200", "parameters"],
    "rate": [optional(positive), "", "create this many measured pods or Jobs per second (default: as many as possible)"],
  },
  "Traces": {
    "trace": WORKLOAD_FLAGS.trace,
    "sample": WORKLOAD_FLAGS.sample,
    "period": WORKLOAD_FLAGS.period,
    "machines": WORKLOAD_FLAGS.machines,
    "nodes": [file, "", "nodes of a trace: CSV as in Alibaba's openb trace"],
    "pods": WORKLOAD_FLAGS.pods,
    "recording": WORKLOAD_FLAGS.recording,
    "load": TIME_FLAGS.load,
    "estimates": TIME_FLAGS.estimates,
    ...QUOTAS_FLAG,
    "whole-gpus": [boolean, "false", "give a pod that requests a share of a GPU a whole one"],
    "speed": [positive, "1", "factor by which a trace is replayed faster"],
    "time": [choice(["real", "virtual"]), "real", "virtual = skip to the trace's next event whenever the scheduler is idle; measures decisions, not speed"],
  },
  "Runs": {
    "repeat": [integer(1, 1000), "3", "runs of each scheduler on each workload, in rotating order"],
    "timeout": [millis, "30s", "end a run if no pod is bound for this long; a scheduler has at least 60s for its start and first pod", "timeoutMillis"],
    "kubeconfig": [file, "", "run once on this API server, which must have no nodes, controllers or scheduler; the objects stay there (default: a new cluster for each run)"],
    "context": KUBECONFIG_FLAG.context,
    "cluster-pids": [list(integer(1)), "", "processes of that API server and its store, to measure their CPU time"],
  },
  "Gate for CI": {
    "check": [boolean, "false", "exit with 1 if a scheduler violates a constraint, leaves a pod unbound, evicts a pod needlessly, or misses a threshold of --config, or if a case of --config is left out"],
    "threshold": [list(threshold), "", "as --check, and the means must be within these limits, e.g. 'pods_per_second>=500,latency_p99_ms<=80'", "thresholds"],
    "baseline": [file, "", "as --check, and fail on a regression against this earlier --out or results.json, or against one of the schedulers, by its name"],
    "metric": [list(name), "", "metrics to compare with --baseline (default: pods_per_second; in virtual time, waiting_mean_seconds)", "metrics"],
    "tolerance": [optional(percent), "", "a regression is worse than --baseline by more than this, and significantly (default: 10%)"],
  },
  "Results": {
    "out": [path, "benchmark", "directory for the report, its tables and figures, and the programs' logs"],
    "pack": [boolean, "false", "add this version of Balsa, the profiles and digests to --out, for reviewers"],
  },
} as const;

type Flags = FlagValues<typeof sections>;

function hasTrace({ trace, nodes, pods, recording }: Flags): boolean {
  return trace.length > 0 || (nodes ?? pods ?? recording) !== null;
}

function traceOf(flags: Flags): WorkloadSource | null {
  const none = { workload: null, manifests: [], cluster: false, snapshot: null };
  return hasTrace(flags) ? sourceOf({ ...flags, ...none, kubeconfig: null, context: null }) : null;
}

function check(flags: Flags): string[] {
  const { config, kubeconfig, machines, parameters, rate, sample, speed, workloads } = flags;
  const isPart = flags.time === "virtual" && flags.trace.length > 0 && workloads.length === 1;
  const hasCases = workloads.length > 0 && !isPart || config !== null || !hasTrace(flags);
  return [
    hasTrace(flags) && traceOf(flags) === null &&
    "name one trace: --trace, --nodes with --pods, or --recording",
    !hasTrace(flags) && speed !== 1 && "--speed needs a trace",
    flags.trace.length === 0 && (sample !== 100 || (machines ?? flags.period) !== null) &&
    "--sample, --period and --machines need --trace",
    !hasCases && (rate !== null || parameters.length > 0) &&
    "--rate and --set don't apply to a trace; --speed does",
    flags.time === "virtual" && (hasCases || kubeconfig !== null || speed !== 1) &&
    "--time virtual needs a trace, and excludes other workloads, --config, --speed and --kubeconfig",
    !hasTrace(flags) &&
    ((flags.load ?? flags.estimates ?? flags.quotas) !== null || flags.wholeGpus) &&
    "--load, --estimates, --quotas and --whole-gpus need a trace",
    flags.baseline === null && (flags.metrics.length > 0 || flags.tolerance !== null) &&
    "--metric and --tolerance need --baseline",
    config === null && flags.labels.length > 0 && "--labels needs --config",
    flags.schedulers.length === 0 && "--scheduler names no profile",
    flags.timeoutMillis < 1000 && "--timeout must be at least 1s",
    kubeconfig === null && flags.context !== null && "--context needs --kubeconfig",
    kubeconfig === null && flags.clusterPids.length > 0 && "--cluster-pids needs --kubeconfig",
    kubeconfig !== null && (flags.schedulers.length > 1 || flags.repeat > 1) &&
    "--kubeconfig allows one run, because its objects stay: name one scheduler, and --repeat 1",
  ].filter((problem) => problem !== false);
}

export const command = defineCommand({
  description:
    "Runs schedulers on the same workloads, each run in a new cluster, and writes one report:\n" +
    "throughput, latency, requests, CPU time, placement, and the control plane's own share.\n" +
    "Examples:\n" +
    "  balsa benchmark --scheduler balsa,kube-scheduler\n" +
    "  balsa benchmark --scheduler kube-scheduler,kube-scheduler=./mine --workload JobBurst",
  rejectsRepeats: true,
  sections,
  check,
  async run(flags) {
    const { benchmark, printChoices, printProfile } = await import("../lab/benchmark/command.ts");
    if (flags.list) return await printChoices(flags.config);
    if (flags.printProfile !== null) return printProfile(flags.printProfile);
    const { command: balsa, environment } = startCommand([]);
    const settings = Object.entries(environment).filter(([name]) => !Deno.env.has(name));
    for (const [name, value] of settings) Deno.env.set(name, value);
    return await benchmark({ ...flags, balsa, source: traceOf(flags), args: Deno.args });
  },
});
