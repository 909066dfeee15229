/**
 * Google's cluster data of 2019 as BigQuery exports it: events of the machines and job instances in
 * a Borg cell.
 * Source: clusterdata_trace_format_v3.proto of google/cluster-data.
 */
import { type Row, tableWithHeader } from "./table.ts";
import { Unreadable } from "./table.ts";
import { eachRow, type TraceFormat, type TraceInput } from "./trace_format.ts";
import { type Amounts, GIBIBYTE, nodeOf, type TracedPod } from "./workload_builder.ts";

const MACHINE_EVENTS = tableWithHeader("machine_events", ["time", "machine_id", "type"], [
  "switch_id",
  "capacity_cpus",
  "capacity_memory",
  "platform_id",
]);

const INSTANCE_EVENTS = tableWithHeader("instance_events", [
  "time",
  "type",
  "collection_id",
  "instance_index",
], ["priority", "alloc_collection_id", "resource_request_cpus", "resource_request_memory"]);

/**
 * CPU and memory are published as fractions of the largest machine; these are its assumed sizes.
 */
const LARGEST_CPU_MILLI = 100_000;
const LARGEST_MEMORY_BYTES = 100 * GIBIBYTE;
const MICROS_PER_MILLI = 1000;
/** Events after the end of the trace have the maximum signed 64-bit time. */
const AFTER_TRACE_MICROS = 2 ** 62;

const MACHINE_TYPES = ["UNKNOWN", "ADD", "REMOVE", "UPDATE"] as const;
const INSTANCE_TYPES = [
  "SUBMIT",
  "QUEUE",
  "ENABLE",
  "SCHEDULE",
  "EVICT",
  "FAIL",
  "FINISH",
  "KILL",
  "LOST",
  "UPDATE_PENDING",
  "UPDATE_RUNNING",
] as const;
type InstanceType = typeof INSTANCE_TYPES[number];

const ENDS: ReadonlySet<InstanceType> = new Set(["EVICT", "FAIL", "FINISH", "KILL", "LOST"]);

export const google2019: TraceFormat = {
  title: "Google's cluster data of 2019",
  tables: [MACHINE_EVENTS, INSTANCE_EVENTS],
  async read(input) {
    await readMachines(input);
    await readInstances(input);
  },
};

async function readMachines(input: TraceInput): Promise<void> {
  const { builder } = input;
  await eachRow(input, MACHINE_EVENTS, (row) => {
    const name = row.name("machine_id");
    const atMillis = row.number("time") / MICROS_PER_MILLI;
    const type = typeOf(row, MACHINE_TYPES);
    if (type === "UNKNOWN") throw new Unreadable("type is UNKNOWN");
    if (type === "REMOVE") return builder.changeNode({ atMillis, name, node: null });
    const node = nodeOf(name, amountsOf(row, "capacity"), {
      labels: { platform: row.text("platform_id"), switch: row.text("switch_id") },
    });
    if (atMillis === 0) builder.addNode(node);
    else builder.changeNode({ atMillis, name, node });
  });
}

/** An instance can be scheduled several times; exported tables are unordered. */
interface Instance {
  readonly demand: Omit<TracedPod, "arrivalMillis" | "durationMillis">;
  /** Number of the event type, then milliseconds. */
  readonly events: [type: number, atMillis: number][];
}

async function readInstances(input: TraceInput): Promise<void> {
  const instances = new Map<string, Instance>();
  await eachRow(input, INSTANCE_EVENTS, (row) => {
    // Instances in a reservation use its resources: the reservation is an instance, too.
    if ((row.optionalNumber("alloc_collection_id") ?? 0) !== 0) return;
    const name = `${row.name("collection_id")}-${row.name("instance_index")}`;
    const micros = row.number("time");
    const type = INSTANCE_TYPES.indexOf(typeOf(row, INSTANCE_TYPES));
    let instance = instances.get(name);
    if (instance === undefined) {
      const priority = row.optionalNumber("priority") ?? 0;
      const demand = { name, priority, ...amountsOf(row, "resource_request") };
      instances.set(name, instance = { demand, events: [] });
    }
    if (micros < AFTER_TRACE_MICROS) instance.events.push([type, micros / MICROS_PER_MILLI]);
  });
  for (const { demand, events } of instances.values()) {
    if (events.length > 0) input.builder.addPod({ ...demand, ...lifeOf(events) });
  }
}

/** The total run time on all machines. */
function lifeOf(
  events: Instance["events"],
): Pick<TracedPod, "arrivalMillis" | "durationMillis"> {
  events.sort(([typeA, a], [typeB, b]) => a - b || typeA - typeB);
  let runMillis = 0;
  let startMillis: number | null = null;
  let hasEnded = false;
  for (const [number, atMillis] of events) {
    const type = INSTANCE_TYPES[number];
    if (type === "SCHEDULE") startMillis ??= atMillis;
    if (!ENDS.has(type)) continue;
    if (startMillis !== null) runMillis += atMillis - startMillis;
    startMillis = null;
    hasEnded = type !== "EVICT";
  }
  const isOver = hasEnded && startMillis === null;
  return { arrivalMillis: events[0][1], durationMillis: isOver ? runMillis : null };
}

function typeOf<T extends string>(row: Row, types: readonly T[]): T {
  const text = row.name("type");
  const type = types[Number(text)] ?? types.find((it) => it === text.toUpperCase());
  if (type !== undefined) return type;
  throw new Unreadable(`type is ${JSON.stringify(text)}, not one of ${types.join(", ")}`);
}

function amountsOf(row: Row, field: "capacity" | "resource_request"): Amounts {
  return {
    cpuMilli: Math.round(row.number(`${field}_cpus`) * LARGEST_CPU_MILLI),
    memoryBytes: Math.round(row.number(`${field}_memory`) * LARGEST_MEMORY_BYTES),
  };
}
