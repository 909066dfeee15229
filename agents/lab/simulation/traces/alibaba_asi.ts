/**
 * Alibaba's hourly observations of GPU servers and their pods, published with ASI (OSDI 2026).
 * Source: cluster-trace-gpu-v2026/docs/schema.md of alibaba/clusterdata.
 */
import { type Row, type TableLayout, Unreadable } from "./table.ts";
import { eachRow, type TraceFormat, type TraceInput } from "./trace_format.ts";
import {
  gpuDemandOf,
  nodeOf,
  type TracedPod,
  UNPUBLISHED_MEMORY_BYTES,
} from "./workload_builder.ts";

const SERVER_COLUMNS = ["server_id", "gpu_spec_public", "gpu_count", "cpu_capacity_cores"];
const POD_COLUMNS = ["pod_id", "gpu_request", "cpu_request_cores", "priority_class"];

const SERVERS: TableLayout = {
  name: "asi_opensource_server_hourly",
  columns: SERVER_COLUMNS,
  required: SERVER_COLUMNS,
  hasHeader: true,
};

const PODS: TableLayout = {
  name: "asi_opensource_pod_hourly",
  columns: [
    ...POD_COLUMNS,
    ...["workload_id", "state_public", "job_type_public", "gpu_spec_public", "day", "hour"],
  ],
  required: POD_COLUMNS,
  hasHeader: true,
};

const HOUR_MILLIS = 3_600_000;
/** States in which a pod holds no resources. */
const IDLE = /^(pending|succeeded|failed)$/i;

export const alibabaAsi: TraceFormat = {
  title: "Alibaba's GPU trace of 2026 (ASI)",
  tables: [SERVERS, PODS],
  assumptions: [
    "the ASI trace observes pods hourly: each runs from the start of its first hour to the end of " +
    "its last, on the GPU model that it had, and requests no memory; all servers form one cluster " +
    "and exist from the start; LP pods are spot pods; training pods of one workload that first " +
    "appear in the same hour are taken as a gang",
  ],
  async read(input) {
    const servers = new Set<string>();
    await eachRow(input, SERVERS, (row) => {
      const name = row.name("server_id");
      if (servers.has(name)) return;
      const count = row.whole("gpu_count");
      const cpuMilli = Math.round(row.number("cpu_capacity_cores") * 1000);
      input.builder.addNode(nodeOf(
        name,
        { cpuMilli, memoryBytes: UNPUBLISHED_MEMORY_BYTES },
        count > 0 ? { gpus: { count, model: row.text("gpu_spec_public") } } : {},
      ));
      servers.add(name);
    });
    const seen = await observePods(input);
    const gangOf = ({ job, first }: Seen) => job === "" ? "" : `${job} ${first}`;
    const gangs = Map.groupBy(seen, gangOf);
    for (const it of seen) {
      const gang = gangOf(it);
      input.builder.addPod({
        ...it.pod,
        gang: gangs.get(gang)!.length > 1 ? gang : "",
        arrivalMillis: it.first * HOUR_MILLIS,
        durationMillis: (it.last + 1 - it.first) * HOUR_MILLIS,
      });
    }
  },
};

interface Seen {
  readonly pod: Omit<TracedPod, "arrivalMillis" | "durationMillis">;
  /** Workload and priority of a training pod; "" for others. */
  readonly job: string;
  /** Hours since the start of the trace. */
  first: number;
  last: number;
}

async function observePods(input: TraceInput): Promise<Seen[]> {
  const pods = new Map<string, Seen>();
  await eachRow(input, PODS, (row, path) => {
    if (IDLE.test(row.text("state_public"))) return;
    const hour = 24 * partition(row, path, "day") + partition(row, path, "hour");
    const name = row.name("pod_id");
    const known = pods.get(name);
    if (known !== undefined) {
      known.first = Math.min(known.first, hour);
      known.last = Math.max(known.last, hour);
      return;
    }
    const isSpot = row.text("priority_class").toUpperCase() === "LP";
    const workload = row.text("workload_id");
    const isTraining = workload !== "" && row.text("job_type_public").toLowerCase() === "training";
    const pod = {
      name,
      cpuMilli: Math.round((row.optionalNumber("cpu_request_cores") ?? 0) * 1000),
      memoryBytes: 0,
      gpu: gpuDemandOf(row.optionalNumber("gpu_request") ?? 0, row.text("gpu_spec_public")),
      isSpot,
    };
    pods.set(name, {
      pod,
      job: isTraining ? `${workload} ${isSpot}` : "",
      first: hour,
      last: hour,
    });
  });
  return [...pods.values()];
}

const PARTITIONS = { day: /\bday=(\d+)\//, hour: /\bhour=(\d+)\// };

/** In the published files, day and hour are the names of directories. */
function partition(row: Row, path: string, name: "day" | "hour"): number {
  const value = row.optionalWhole(name) ?? PARTITIONS[name].exec(path)?.[1];
  if (value !== undefined) return Number(value);
  throw new Unreadable(`${name} is neither a column nor a directory ${name}=N`);
}
