/** Flags of the commands that run experiments. */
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
} from "../../store/base/flags/flag_types.ts";
import { parseFactors } from "../lab/workloads/changes/estimates.ts";
import { CLASSINGS } from "../lab/workloads/changes/measured_jobs.ts";
import { parseWindow } from "../lab/workloads/changes/window.ts";
import { MAX_LOAD } from "../lab/workloads/changes/workload_changes.ts";
import { parseParameter } from "../lab/simulation/policies/parameters.ts";
import { POLICIES } from "../lab/simulation/policies/policies.ts";
import { parseSeeds } from "../lab/simulation/seeds.ts";
import { millis } from "./types.ts";

/** `42`, `42,43` or `42..51`. */
export const seeds = list(single("N..N", parseSeeds));

export const positive = single<number>("NUMBER", (text) => {
  const value = Number(text);
  return text.trim() !== "" && value > 0 && Number.isFinite(value)
    ? { value }
    : { problem: "must be a number above 0" };
});

export const percent = single<number>("PERCENT", (text) => {
  const value = Number(text.replace(/%$/, ""));
  return text.trim() !== "" && value > 0 && value <= 100
    ? { value }
    : { problem: "must be a number above 0 and up to 100" };
});

export const DEMAND_FLAG = {
  "demand": [
    optional(integer(1, 1000)),
    "",
    "draw pods from the workload, in random order, until they request this % of all GPUs",
  ],
} as const;

const load = single<number>("NUMBER", (text) => {
  const value = text.endsWith("%") ? Number(text.slice(0, -1)) / 100 : Number(text);
  return value > 0 && value <= MAX_LOAD
    ? { value }
    : { problem: `must be a share of the capacity up to ${MAX_LOAD}, such as 0.9` };
});

const LOAD_MEANING = "change the times between arrivals until the pods request this share of the " +
  "capacity over time, e.g. 0.9";

export const LOADS_FLAG = {
  "load": [list(load), "", `${LOAD_MEANING}; several loads give a curve of --metric`, "loads"],
} as const;

export const MEASURE_FLAGS = {
  "warm-up": [
    optional(percent),
    "",
    "leave the first % of the jobs out of waiting and completion times",
  ],
  "cool-down": [
    optional(percent),
    "",
    "leave the last % of the jobs out of waiting and completion times",
  ],
  "by": [
    optional(choice(CLASSINGS)),
    "",
    "also report the means of each tenant, or of each size of jobs",
  ],
  "slowdown-bound": [
    optional(millis),
    "",
    "shorter jobs count as this long in the slowdown (default: 10s)",
  ],
  "metric": [
    optional(name),
    "",
    "column of --csv to draw against several loads or values of a parameter " +
    "(default: job_waiting_mean_seconds; with --demand, gpu_allocated_percent)",
  ],
} as const;

export const TIME_FLAGS = {
  "load": [optional(load), "", LOAD_MEANING],
  "estimates": [
    optional(single("FACTOR[..FACTOR]", parseFactors)),
    "",
    "estimate each duration as its true value times a random factor of this range, e.g. 1..4 " +
    "(default: the trace's estimates, otherwise 1)",
  ],
} as const;

export const WINDOW_FLAG = {
  "window": [
    optional(single("JOBS[@START,…]", parseWindow)),
    "",
    "run this many consecutive jobs, from a random place for each seed; with starts, seed 1 skips " +
    "the first number of jobs, and so on",
  ],
} as const;

export const MODEL_FLAG = {
  "model": [
    file,
    "",
    "file in TypeScript or Python with the speed of a job by its nodes, and further metrics",
  ],
} as const;

export const parameters = repeatable(single("NAME=VALUE[,VALUE]", parseParameter));

export const COST_FLAGS = {
  "on-eviction": [
    optional(choice(["save", "lose"])),
    "",
    "an evicted or migrated job saves its work, or loses that since its last checkpoint " +
    "(default: lose)",
  ],
  "checkpoint-every": [optional(millis), "", "work between two checkpoints (default: none)"],
  "checkpoint-cost": [optional(millis), "", "delay of a job for each checkpoint"],
  "start-cost": [optional(millis), "", "delay of a job at its first start"],
  "restart-cost": [optional(millis), "", "delay of a job at each start but the first"],
  "migration-cost": [optional(millis), "", "delay of a job for each migration or resize"],
} as const;

const names = POLICIES.map(({ name }) => name);
export const policy = { ...path, placeholder: "NAME|PATH", completion: names };

export const EXPERIMENT_FLAGS = {
  "Experiment": {
    "policy": [
      list(policy),
      "default,best-fit",
      `policies to compare: ${
        names.join(", ")
      }, a custom policy (mine.ts) or a scheduler configuration`,
      "policies",
    ],
    "parameter": [
      parameters,
      "",
      "run each policy that has this parameter once with each value, e.g. limit=1,2,4",
      "parameters",
    ],
    "seeds": [seeds, "42", "seeds of random choices; one run for each"],
    "scale": [positive, "1", "number of copies of each pod of the workload, e.g. 1.3"],
  },
  "Results": {
    "resume": [
      file,
      "",
      "save results to this file after each run, and resume from it",
    ],
    "moved": [
      integer(0, 10_000),
      "0",
      "explain this many pods that the first two policies place on different nodes",
    ],
    "all-metrics": [
      boolean,
      "false",
      "show all metrics, and the size of each difference",
      "isFull",
    ],
    "out": [
      file,
      "",
      "write the report, its tables and figures, and results.json to this directory",
    ],
    "json": [file, "", "write all results to this file"],
    "csv": [file, "", "write one line per run to this file"],
    "pods-csv": [file, "", "write one line per pod and run to this file, with its times and node"],
    "latex": [file, "", "write the comparison to this file as a LaTeX table"],
    "html": [file, "", "write a self-contained report with charts to this file"],
    "svg": [file, "", "write the charts to this directory"],
  },
} as const;

const part = single<{ readonly number: number; readonly count: number }>("N/M", (text) => {
  const [, number, count] = /^(\d{1,6})\/(\d{1,6})$/.exec(text)?.map(Number) ?? [];
  // Jobs and batch systems count from 0.
  return count > 0 && number <= count
    ? { value: { number: number || count, count } }
    : { problem: "must be a part and the number of parts, such as 3/16" };
});

export const PART_FLAG = {
  "part": [optional(part), "", "run only one of M equal parts of the runs; 0/M is the same as M/M"],
} as const;

export const CORES_FLAG = {
  "cores": [optional(integer(1, 1024)), "", "number of runs at the same time (default: all cores)"],
} as const;

export const QUOTAS_FLAG = {
  "quotas": [file, "", "limits of the pods' tenants: CSV with the columns tenant, gpus, cpus"],
} as const;

export const DATA_FLAG = {
  "data": [
    file,
    "",
    "directory that the experiment's data paths are relative to (default: that of its file); for " +
    "beware-of-fragmentation, a clone of hkust-adsl/kubernetes-scheduler-simulator",
  ],
} as const;
