/**
 * The accounting records of a Slurm cluster, as `sacct --parsable2` prints them. They don't
 * describe the nodes, which are therefore derived from the jobs.
 * Source: the manual page of sacct.
 */
import { GPU_MILLI } from "../../../../scheduler/mod.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import { checkedSize, optionalTime, requiredTime } from "./batch_jobs.ts";
import { nodesNeeded, type RecordedJob, type Share } from "./needed_nodes.ts";
import { type Row, type TableLayout, Unreadable } from "./table.ts";
import { eachRow, type TraceFormat, type TraceInput } from "./trace_format.ts";
import { GIBIBYTE, MEBIBYTE, nodeOf, UNPUBLISHED_MEMORY_BYTES } from "./workload_builder.ts";

const COMMAND = "sacct --allusers --allocations --duplicates --parsable2 --starttime DATE " +
  "--format JobID,User,Partition,Submit,Eligible,Start,End,Elapsed,Timelimit,AllocTRES";

const JOBS: TableLayout = {
  name: "sacct",
  columns: [
    ...["jobid", "jobidraw", "user", "account", "partition", "submit", "start", "end", "elapsed"],
    ...["elapsedraw", "timelimit", "timelimitraw", "alloctres", "reqtres", "nnodes", "allocnodes"],
    ...["ncpus", "alloccpus", "reqcpus", "nodelist", "eligible"],
  ],
  required: ["submit"],
  hasHeader: true,
  freeText: [
    ...["jobname", "constraints", "submitline", "workdir", "comment", "admincomment"],
    ...["systemcomment", "extra", "licenses"],
  ],
  advice: `write the file with: ${COMMAND}`,
};

export const sacct: TraceFormat = {
  title: "Slurm's sacct",
  hasWorkloads: true,
  tables: [JOBS],
  assumptions: [
    "a job of several nodes is a gang of equal pods, which can share a node; job steps, " +
    "priorities and GPU models are ignored",
  ],
  async read(input) {
    const { workload, builder } = input;
    const jobs: RecordedJob[] = [];
    const partitions = new Set<string>();
    const runs = new Set<string>();
    let checked = "";
    await eachRow(input, JOBS, (row, path) => {
      if (path !== checked) checkColumns(row, checked = path, input);
      // A step has the number of its job, a dot and its name.
      if (/^[\d_+]+\./.test(firstOf(row, "jobid", "jobidraw"))) return;
      partitions.add(row.text("partition"));
      if (workload !== null && row.text("partition") !== workload) return;
      const run = [firstOf(row, "jobid", "jobidraw"), row.text("submit"), row.text("start")].join();
      if (runs.has(run)) return void builder.notes.add(REPEATED);
      const job = addJob(row, input);
      if (job === null) return;
      jobs.push(job);
      runs.add(run);
    });
    const names = [...partitions].filter(Boolean).sort().join(", ");
    if (workload !== null && !partitions.has(workload)) {
      throw new StartupError(`--workload ${workload} is not one of the partitions: ${names}`);
    }
    if (workload === null && partitions.size > 1) {
      builder.notes.add("all partitions share the nodes; --workload selects one");
    }
    if (!input.ownNodes && jobs.length > 0) addNodes(jobs, input);
  },
};

const REPEATED = "rows with the same JobID, Submit and Start count as one job";

function checkColumns(row: Row, path: string, { builder }: TraceInput): void {
  const has = (...columns: string[]) => columns.some((column) => row.has(column));
  const missing = [
    ...has("jobid", "jobidraw") ? [] : ["JobID"],
    ...has("elapsed", "elapsedraw") ? [] : ["Start", "End"].filter((it) => !has(it.toLowerCase())),
    ...has("alloctres", "reqtres", "ncpus", "alloccpus", "reqcpus") ? [] : ["AllocTRES"],
  ];
  if (missing.length > 0) {
    throw new StartupError(`${path} has no column ${missing.join(", ")}; ${JOBS.advice}`);
  }
  builder.notes.add(
    has("eligible")
      ? "a job arrives at its time Eligible, which follows from its dependencies and its begin time"
      : "without the column Eligible, a job arrives at Submit: its dependencies and its begin " +
        "time are ignored",
  );
  if (!has("start", "end")) {
    builder.notes.add("without Start and End, each job is assumed to have started at its arrival");
  }
}

function firstOf(row: Row, ...columns: string[]): string {
  return columns.map((column) => row.text(column)).find(Boolean) ?? "";
}

/** @returns null if it is outside of the period. Errors: throws Unreadable. */
function addJob(row: Row, { builder }: TraceInput): RecordedJob | null {
  const name = firstOf(row, "jobid") || row.name("jobidraw");
  const submitMillis = requiredTime(row, "submit");
  const eligibleMillis = Math.max(submitMillis, optionalTime(row, "eligible") ?? 0);
  if (!builder.isInPeriod(eligibleMillis)) return null;
  const recorded = row.has("start") ? requiredTime(row, "start", `job ${name} never ran`) : null;
  const durationMillis = durationOf(row, name, recorded ?? 0);
  const startMillis = recorded ??
    (row.has("end") ? requiredTime(row, "end") - durationMillis : eligibleMillis);
  // A job that is cancelled in the queue gets that time as its start.
  const isUnallocated = row.has("alloctres") && row.text("alloctres") === "" &&
    durationMillis === 0;
  if (isUnallocated || row.text("nodelist") === "None assigned") {
    throw new Unreadable(`job ${name} never ran`);
  }
  const { nodes, share, isUneven } = requestOf(row, name);
  if (isUneven) {
    builder.notes.add(
      "some jobs request more GPUs than they had: a number that is not a multiple of the job's " +
        "nodes is rounded up to one",
    );
  }
  const [cpuMilli, memoryBytes, gpus] = share;
  if (firstOf(row, "alloctres", "reqtres") === "") {
    builder.notes.add("jobs without AllocTRES request neither memory nor GPUs");
  }
  if (["user", "account", "partition"].some((column) => row.text(column).endsWith("+"))) {
    builder.notes.add("sacct has cut off names that end with +; --parsable2 prints them whole");
  }
  builder.addPod({
    name,
    count: nodes,
    gang: nodes > 1 ? builder.newGang(name) : undefined,
    tenant: firstOf(row, "user", "account"),
    cpuMilli,
    memoryBytes,
    ...(gpus > 0 && { gpu: { count: gpus, milli: GPU_MILLI, models: [] } }),
    arrivalMillis: eligibleMillis,
    durationMillis,
    estimateMillis: limitOf(row),
  });
  return { nodes, share, startMillis, endMillis: startMillis + durationMillis };
}

/** Elapsed is preferred: local times jump when daylight saving time starts or ends. */
function durationOf(row: Row, name: string, startMillis: number): number {
  const endMillis = row.has("end") ? requiredTime(row, "end", `job ${name} had not ended`) : null;
  const seconds = row.optionalWhole("elapsedraw");
  if (seconds !== null) return seconds * 1000;
  if (endMillis === null || row.text("elapsed") !== "") return spanOf(row, "elapsed");
  if (endMillis < startMillis) throw new Unreadable(`job ${name} ended before it started`);
  return endMillis - startMillis;
}

/** @returns undefined if the records don't have it */
function limitOf(row: Row): number | undefined {
  const text = firstOf(row, "timelimit", "timelimitraw");
  if (/^unlimited$/i.test(text)) return Infinity;
  if (/^(|partition_limit|invalid)$/i.test(text)) return undefined;
  return row.text("timelimit") === ""
    ? row.whole("timelimitraw") * 60_000
    : spanOf(row, "timelimit");
}

/** Reads `[days-][hours:]minutes:seconds`. */
function spanOf(row: Row, column: string): number {
  const text = row.text(column);
  const match = /^(?:(?:(\d+)-)?(\d+):)?(\d+):(\d\d)$/.exec(text);
  if (match === null) {
    throw new Unreadable(`${column} is ${JSON.stringify(text)}, not a time such as 1-12:00:00`);
  }
  const [, days, hours, minutes, seconds] = Array.from(match, (part) => Number(part ?? 0));
  return (((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1000;
}

function requestOf(
  row: Row,
  name: string,
): Pick<RecordedJob, "nodes" | "share"> & { readonly isUneven: boolean } {
  const text = firstOf(row, "alloctres", "reqtres");
  if (text.endsWith("+")) {
    throw new Unreadable(`the TRES of job ${name} are cut off; ${JOBS.advice}`);
  }
  const tres = new Map(text.split(",").map((it) => it.split("=") as [string, string]));
  const count = (key: string) => amountOf(key, tres.get(key) ?? "0", 1);
  // A job can get more than it requests, such as all CPUs of an exclusive node.
  const allocated = (key: string, ...columns: string[]) =>
    row.text("alloctres") !== "" && count(key) ||
    amountOf(key, firstOf(row, ...columns) || "0", 1) || count(key);
  const nodes = checkedSize("node", Math.ceil(allocated("node", "allocnodes", "nnodes")) || 1);
  const cpus = allocated("cpu", "ncpus", "alloccpus") ||
    amountOf("cpu", row.text("reqcpus") || "0", 1);
  if (cpus === 0) throw new Unreadable(`job ${name} has no CPUs`);
  // `gres/gpu` is the sum of those with a model, if the cluster records it.
  const byModel = [...tres.keys()].filter((key) => key.startsWith("gres/gpu:"));
  const gpus = count("gres/gpu") || byModel.reduce((sum, key) => sum + count(key), 0);
  const memoryBytes = amountOf("mem", tres.get("mem") ?? "0", MEBIBYTE);
  const perNode = (amount: number) => Math.floor(amount / nodes);
  const gpusPerNode = Math.ceil(gpus / nodes);
  if (gpusPerNode > MAX_GPUS) {
    throw new Unreadable(`job ${name} has over ${MAX_GPUS} GPUs per node`);
  }
  const share: Share = [perNode(1000 * cpus), perNode(memoryBytes), gpusPerNode];
  return { nodes, share, isUneven: gpusPerNode * nodes > gpus };
}

const MAX_GPUS = 32;
const UNITS: Readonly<Record<string, number>> = {
  K: 1024,
  M: MEBIBYTE,
  G: GIBIBYTE,
  T: 1024 * GIBIBYTE,
  P: MEBIBYTE * GIBIBYTE,
};

/** Slurm also abbreviates counts: 2K are 2048. @param unit of a number without a suffix */
function amountOf(key: string, text: string, unit: number): number {
  const [, number, suffix] = /^(\d{1,15}(?:\.\d+)?)([KMGTP]?)$/.exec(text.toUpperCase()) ?? [];
  if (number === undefined) throw new Unreadable(`${key} is ${JSON.stringify(text)}, not a number`);
  return Number(number) * (UNITS[suffix] ?? unit);
}

/** Equal nodes that every pod fits on, and as many as the recorded schedule needed. */
function addNodes(jobs: readonly RecordedJob[], { builder, machines }: TraceInput): void {
  const most = (of: (job: RecordedJob) => number) => jobs.reduce((a, b) => Math.max(a, of(b)), 0);
  const size = [0, 1, 2].map((at) => most(({ share }) => share[at]));
  const count = machines ?? nodesNeeded(jobs, size);
  const [cpuMilli, memoryBytes, gpus] = size;
  const amounts = { cpuMilli, memoryBytes: memoryBytes || UNPUBLISHED_MEMORY_BYTES };
  for (let at = 0; at < count; at++) {
    builder.addNode(
      nodeOf(`node-${at}`, amounts, gpus > 0 ? { gpus: { count: gpus, model: "" } } : {}),
    );
  }
  const memory = memoryBytes === 0 ? "" : `, ${Math.round(memoryBytes / GIBIBYTE)} GiB`;
  builder.notes.add(
    `sacct does not describe nodes: there are ${count}, each as large as the largest requests ` +
      `(${cpuMilli / 1000} CPUs${memory}, ${gpus} GPUs); --nodes reads the real ones from a table`,
  );
}
