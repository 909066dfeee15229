/**
 * The Standard Workload Format of the Parallel Workloads Archive: one job per line, 18 numbers, -1
 * for unknown ones. As in the literature, the machine is one pool of processors.
 * Source: Chapin et al., "Benchmarks and Standards for the Evaluation of Parallel Job Schedulers"
 * (JSSPP 1999).
 */
import { StartupError } from "../../../machine/startup_error.ts";
import { type TableLayout, Unreadable } from "./table.ts";
import type { TraceFormat } from "./trace_format.ts";
import { readLines } from "./trace_lines.ts";
import { nodeOf, UNPUBLISHED_MEMORY_BYTES, type WorkloadBuilder } from "./workload_builder.ts";

const LOG: TableLayout = { name: ".swf", columns: [], required: [], hasHeader: false };

const FIELDS = 18;
/** Statuses of the parts of a job that was checkpointed; it also has a line as a whole. */
const PARTIAL = [2, 3, 4];

interface Log {
  /** Numbers of the header, by their names in lower case. */
  readonly header: Map<string, number>;
  /** Processors of the largest job. */
  largest: number;
  /** Number of jobs that ran longer than they requested. */
  overdue: number;
}

export const swf: TraceFormat = {
  title: "the Standard Workload Format",
  tables: [LOG],
  assumptions: [
    "the machine is one node with a CPU for each processor; memory, queues, partitions and " +
    "dependencies between jobs are ignored",
  ],
  async read({ files, builder, machines, hasNodes }) {
    const [file, second] = files.get(LOG.name)!;
    if (second !== undefined) throw new StartupError(`${second} is a second log; choose one`);
    if (builder.isPartial) {
      throw new StartupError(
        "--sample can't divide the one node of a log; use --period or --scale",
      );
    }
    const { header, largest, overdue } = await readLog(file, builder);
    if (overdue > 0) {
      builder.notes.add(`jobs that ran longer than they requested (${overdue}) are not cut short`);
    }
    if (hasNodes) return;
    const processors = machines ?? header.get("maxprocs") ?? header.get("maxnodes") ?? 0;
    if (processors === 0) {
      throw new StartupError(
        `${file} has no header line "; MaxProcs: N"; set --machines to the number of ` +
          `processors (the largest job has ${largest})`,
      );
    }
    const amounts = { cpuMilli: 1000 * processors, memoryBytes: UNPUBLISHED_MEMORY_BYTES };
    builder.addNode(nodeOf("machine", amounts, { allowedPods: processors }));
  },
};

async function readLog(file: string, builder: WorkloadBuilder): Promise<Log> {
  const log: Log = { header: new Map(), largest: 0, overdue: 0 };
  let line = 0;
  for await (const lines of readLines(file)) {
    for (const text of lines) {
      line++;
      try {
        readLine(text.trim(), log, builder);
      } catch (error) {
        if (!(error instanceof Unreadable)) throw error;
        builder.skip({ file, line, reason: error.message });
      }
    }
  }
  return log;
}

function readLine(text: string, log: Log, builder: WorkloadBuilder): void {
  if (text === "") return;
  if (text.startsWith(";")) {
    const [, name, value] = /^;\s*(\w+)\s*:\s*(\d{1,12})(?!\S)/.exec(text) ?? [];
    if (Number(value) > 0) log.header.set(name.toLowerCase(), Number(value));
    return;
  }
  const texts = text.split(/\s+/);
  if (texts.length < FIELDS) throw new Unreadable(`it has ${texts.length} of ${FIELDS} fields`);
  const field = (number: number) => {
    const value = Number(texts[number - 1]);
    if (Number.isFinite(value)) return value;
    throw new Unreadable(`field ${number} is ${JSON.stringify(texts[number - 1])}, not a number`);
  };
  const [submit, run, allocated, requested, estimate, status] = [2, 4, 5, 8, 9, 11].map(field);
  if (PARTIAL.includes(status)) return;
  const processors = Math.ceil(requested > 0 ? requested : allocated);
  const unknown = submit < 0 ? "submit time" : run < 0 ? "run time" : processors > 0 ? "" : "size";
  if (unknown !== "") throw new Unreadable(`the ${unknown} of job ${texts[0]} is unknown`);
  const arrivalMillis = Math.round(((log.header.get("unixstarttime") ?? 0) + submit) * 1000);
  if (!builder.isInPeriod(arrivalMillis)) return;
  log.largest = Math.max(log.largest, processors);
  if (estimate > 0 && run > estimate) log.overdue++;
  builder.addPod({
    name: texts[0],
    tenant: texts[11] === "-1" ? undefined : `user-${texts[11]}`,
    cpuMilli: 1000 * processors,
    memoryBytes: 0,
    arrivalMillis,
    durationMillis: Math.round(run * 1000),
    estimateMillis: estimate > 0 ? Math.round(estimate * 1000) : undefined,
  });
}
