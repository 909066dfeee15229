/**
 * Claim: `balsa up` with its defaults runs 100,000 simulated nodes and a million pods on a machine
 * with 24 GiB, and its commands work at that size. `--against` gives the ratios to a commit.
 */
import { choice, integer, list } from "../../store/base/flags/flag_types.ts";
import { JSON_FLAG, onlyFlag, readFlags } from "../harness/flags.ts";
import { formatNumber } from "../harness/format_number.ts";
import { type DataItem, reportResult } from "../harness/result.ts";
import { measureControlPlane, measureLabels } from "./scale_benchmark.ts";
import { measureDaemons, measureIdle, measureNodes, measurePods } from "./scale_costs.ts";
import { runFull } from "./scale_full.ts";
import { OPERATION_IDS } from "./scale_operations.ts";

/** Adds a row to the result. */
export type Report = (name: string, value: number, unit: string) => void;

const PARTS = [
  {
    id: "pods",
    name: "memory and CPU time per pod, memory after a read of Events",
    run: measurePods,
  },
  { id: "nodes", name: "memory per node", run: measureNodes },
  { id: "idle", name: "CPU time per idle node", run: measureIdle },
  { id: "daemons", name: "a DaemonSet's rollout on ten times the nodes", run: measureDaemons },
  { id: "benchmark", name: "CPU time of a benchmark's control plane", run: measureControlPlane },
  { id: "labels", name: "the scheduler's CPU time with a label per pod", run: measureLabels },
  {
    id: "full",
    name: "all nodes and pods, the operations, a restart, and the deletion of all namespaces",
    run: (report: Report): Promise<void> => runFull({ ...options, operations }, report),
  },
] as const;

const options = readFlags("scale", {
  "only": onlyFlag(PARTS),
  "nodes": [integer(1), "100000", "simulated nodes of the full run"],
  "pods": [integer(1), "1000000", "pods of the full run"],
  "omit": [list(choice(OPERATION_IDS, "ID")), "", "operations that the full run leaves out"],
  "json": JSON_FLAG,
}, PARTS);
const operations = OPERATION_IDS.filter((id) => !options.omit.includes(id));

const items: DataItem[] = [];
const report: Report = (Name, value, unit) => {
  console.log(`${Name}: ${formatNumber(value)} ${unit}`);
  items.push({ data: { Average: value }, unit, labels: { Name } });
};
for (const { id, run } of PARTS) {
  if (options.only.length === 0 || options.only.includes(id)) await run(report);
}
await reportResult(options.json, items);
