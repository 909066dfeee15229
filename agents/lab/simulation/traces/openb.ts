/**
 * The openb trace: a production cluster's GPU nodes and pods.
 * Source: Alibaba's cluster-trace-gpu-v2023; hkust-adsl/kubernetes-scheduler-simulator, data/.
 */
import { basename } from "node:path";
import { GPU_MILLI, type Labels, type ScalarAmount } from "../../../../scheduler/mod.ts";
import { parseAfter } from "../engine/dependencies.ts";
import { type Row, type TableLayout, tableWithHeader, Unreadable } from "./table.ts";
import { eachRow, type TraceFormat, type TraceInput } from "./trace_format.ts";
import { MEBIBYTE, nodeOf, type TracedPod } from "./workload_builder.ts";

const MIG_COLUMN = "nvidia_com_mig_";

export const OPENB_NODES = tableWithHeader("openb_node_list", [
  "sn",
  "cpu_milli",
  "memory_mib",
  "gpu",
  "model",
]);

const PUBLISHED_COLUMNS = [
  "gpu_spec",
  "qos",
  "pod_phase",
  "creation_time",
  "deletion_time",
  "scheduled_time",
];
/** Users can add these. */
const ADDED_COLUMNS = ["after", "estimate", "gang", "min_pods", "priority", "spot", "tenant"];

export const OPENB_PODS = tableWithHeader("openb_pod_list", [
  "name",
  "cpu_milli",
  "memory_mib",
  "num_gpu",
  "gpu_milli",
], [...PUBLISHED_COLUMNS, ...ADDED_COLUMNS]);

export const openb: TraceFormat = {
  title: "Alibaba's GPU trace of 2023 (openb)",
  tables: [OPENB_NODES, OPENB_PODS],
  async read(input) {
    const { builder } = input;
    await eachCheckedRow(input, OPENB_NODES, (row, labels) => {
      const count = row.whole("gpu");
      builder.addNode(nodeOf(
        row.name("sn"),
        {
          cpuMilli: row.whole("cpu_milli"),
          memoryBytes: row.whole("memory_mib") * MEBIBYTE,
          scalars: migAmounts(row),
        },
        { labels, ...count > 0 && { gpus: { count, model: row.text("model") } } },
      ));
    });
    await eachCheckedRow(input, OPENB_PODS, (row, labels) => {
      const pod = podOf(row, labels);
      if (pod.durationMillis !== null && pod.durationMillis < 0) {
        builder.notes.add("pods that are deleted before they start have a duration of 0");
      }
      builder.addPod({
        ...pod,
        durationMillis: pod.durationMillis && Math.max(0, pod.durationMillis),
      });
      if (pod.priority !== undefined) builder.preempt();
    });
  },
};

/** Other columns become labels. A note names them, as one can be a misspelled known column. */
function eachCheckedRow(
  input: TraceInput,
  table: TableLayout,
  onRow: (row: Row, labels: Labels | undefined) => void,
): Promise<void> {
  let checked = "";
  let own: string[] = [];
  return eachRow(input, table, (row, path) => {
    if (path !== checked) {
      own = row.columnsBeyond(table).filter((name) => !name.startsWith(MIG_COLUMN));
      const note = `${basename(path)}: read as labels: ${own.join(", ")}; the known columns ` +
        `are ${table.columns.join(", ")}`;
      if (own.length > 0) input.builder.notes.add(note);
    }
    checked = path;
    const cells = own.map((name) => [name, row.text(name)]).filter(([, text]) => text !== "");
    onRow(row, cells.length === 0 ? undefined : Object.fromEntries(cells));
  });
}

/** Columns such as `nvidia.com/mig-1g.5gb`, which users can add to the trace's. */
function migAmounts(row: Row): readonly ScalarAmount[] {
  return [...row.columnsLike(MIG_COLUMN)].flatMap(([profile, column]) => {
    const amount = row.optionalWhole(column) ?? 0;
    const name = `nvidia.com/mig-${profile.replaceAll("_", ".")}`;
    return amount === 0 ? [] : [{ name, amount }];
  });
}

function isSpot(text: string): boolean {
  if (/^(|0|false|no)$/i.test(text)) return false;
  if (/^(1|true|yes)$/i.test(text)) return true;
  throw new Unreadable(`spot is ${JSON.stringify(text)}, not true or false`);
}

function podOf(row: Row, jobLabels: Labels | undefined): TracedPod {
  const count = row.whole("num_gpu");
  const milli = Math.min(row.whole("gpu_milli"), GPU_MILLI);
  const models = row.text("gpu_spec").split("|").filter((model) => model !== "");
  const arrivalSeconds = row.optionalNumber("creation_time") ?? 0;
  const endSeconds = row.optionalNumber("deletion_time");
  const startSeconds = row.optionalNumber("scheduled_time") ?? arrivalSeconds;
  const estimateSeconds = row.optionalNumber("estimate");
  return {
    name: row.name("name"),
    cpuMilli: row.whole("cpu_milli"),
    memoryBytes: row.whole("memory_mib") * MEBIBYTE,
    scalars: migAmounts(row),
    ...(count > 0 && milli > 0 && { gpu: { count, milli, models } }),
    jobLabels,
    after: parseAfter(row.text("after")),
    gang: row.text("gang"),
    minPods: row.optionalWhole("min_pods") ?? undefined,
    estimateMillis: estimateSeconds === null ? undefined : Math.round(estimateSeconds * 1000),
    tenant: row.text("tenant"),
    priority: row.optionalWhole("priority") ?? undefined,
    isSpot: isSpot(row.text("spot")),
    arrivalMillis: arrivalSeconds * 1000,
    durationMillis: endSeconds === null ? null : (endSeconds - startSeconds) * 1000,
  };
}
