/**
 * Alibaba's cluster-trace-v2018: machines that run services and batch tasks side by side.
 * Source: schema.txt and trace_2018.md of alibaba/clusterdata, cluster-trace-v2018.
 */
import type { NodeRow } from "../../../../scheduler/mod.ts";
import type { Row, TableLayout } from "./table.ts";
import { eachRow, type TraceFormat } from "./trace_format.ts";
import { GIBIBYTE, nodeOf } from "./workload_builder.ts";

const MACHINES: TableLayout = {
  name: "machine_meta",
  columns: [
    "machine_id",
    "time_stamp",
    "failure_domain_1",
    "failure_domain_2",
    "cpu_num",
    "mem_size",
    "status",
  ],
  required: ["machine_id", "cpu_num", "mem_size"],
  hasHeader: false,
};

const CONTAINERS: TableLayout = {
  name: "container_meta",
  columns: [
    "container_id",
    "machine_id",
    "time_stamp",
    "app_du",
    "status",
    "cpu_request",
    "cpu_limit",
    "mem_size",
  ],
  required: ["container_id", "cpu_request", "mem_size"],
  hasHeader: false,
};

const TASKS: TableLayout = {
  name: "batch_task",
  columns: [
    "task_name",
    "instance_num",
    "job_name",
    "task_type",
    "status",
    "start_time",
    "end_time",
    "plan_cpu",
    "plan_mem",
  ],
  required: ["task_name", "job_name", "plan_cpu", "plan_mem"],
  hasHeader: false,
};

/** 100 units are one core. */
const MILLI_PER_CPU_UNIT = 10;
/** Memory is published as % of the largest machine's; this is the size assumed for 1 %. */
const MEMORY_PERCENT_BYTES = GIBIBYTE;

export const alibaba2018: TraceFormat = {
  title: "Alibaba's cluster trace of 2018",
  tables: [MACHINES, CONTAINERS, TASKS],
  async read(input) {
    const { builder } = input;
    const machines = new Map<string, NodeRow>();
    await eachRow(input, MACHINES, (row) => {
      const node = machineOf(row);
      const known = machines.get(node.name);
      machines.set(node.name, node);
      if (known === undefined) builder.addNode(node);
      else if (JSON.stringify(known) !== JSON.stringify(node)) {
        const atMillis = row.whole("time_stamp") * 1000;
        builder.changeNode({ atMillis, name: node.name, node });
      }
    });
    // A container has one row per event; the first one is its arrival.
    const containers = new Set<string>();
    await eachRow(input, CONTAINERS, (row) => {
      const name = row.name("container_id");
      if (containers.has(name)) return;
      builder.addPod({
        name,
        cpuMilli: row.number("cpu_request") * MILLI_PER_CPU_UNIT,
        memoryBytes: memoryOf(row, "mem_size"),
        labels: { app: row.text("app_du") },
        arrivalMillis: (row.optionalWhole("time_stamp") ?? 0) * 1000,
        durationMillis: null,
      });
      containers.add(name);
    });
    await eachRow(input, TASKS, (row) => {
      // 0 = before or after the period of the trace.
      const start = row.optionalWhole("start_time") ?? 0;
      const end = row.optionalWhole("end_time") ?? 0;
      builder.addPod({
        name: `${row.name("job_name")}-${row.name("task_name")}`,
        cpuMilli: row.number("plan_cpu") * MILLI_PER_CPU_UNIT,
        memoryBytes: memoryOf(row, "plan_mem"),
        count: row.optionalWhole("instance_num") ?? 1,
        arrivalMillis: start * 1000,
        durationMillis: end === 0 ? null : Math.max(0, end - start) * 1000,
      });
    });
  },
};

function machineOf(row: Row): NodeRow {
  return nodeOf(row.name("machine_id"), {
    cpuMilli: row.whole("cpu_num") * 1000,
    memoryBytes: memoryOf(row, "mem_size"),
  }, {
    labels: {
      "topology.kubernetes.io/zone": row.text("failure_domain_1"),
      "failure-domain-2": row.text("failure_domain_2"),
    },
  });
}

function memoryOf(row: Row, column: string): number {
  return Math.round(row.number(column) * MEMORY_PERCENT_BYTES);
}
