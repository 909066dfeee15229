/** Quotas of tenants, from a table with the columns `tenant`, and `gpus` or `cpus` or both. */
import { GPU_MILLI } from "../../../../scheduler/mod.ts";
import type { Quota, SkippedRow, Workload } from "../workload.ts";
import { readTable, type TableLayout, Unreadable } from "./table.ts";

const QUOTAS: TableLayout = {
  name: "quotas",
  columns: ["tenant", "gpus", "cpus"],
  required: ["tenant"],
  hasHeader: true,
};

/** Errors: rejects with TextFileError, SyntaxError. */
export async function readQuotas(
  file: string,
  { pods }: Workload,
  skip: (row: SkippedRow) => void,
): Promise<ReadonlyMap<string, Quota>> {
  const tenants = new Set(pods.flatMap(({ tenant }) => tenant ?? []));
  if (tenants.size === 0) {
    throw new SyntaxError("no pod has a tenant; add the column tenant to the table of pods");
  }
  const quotas = new Map<string, Quota>();
  await readTable(file, QUOTAS, (row) => {
    const tenant = row.name("tenant");
    const [gpus, cpus] = [row.optionalNumber("gpus"), row.optionalNumber("cpus")];
    if (gpus === null && cpus === null) throw new Unreadable("gpus and cpus are both empty");
    if (quotas.has(tenant)) throw new Unreadable(`tenant ${tenant} already has a quota`);
    if (!tenants.has(tenant)) throw new Unreadable(`no pod belongs to tenant ${tenant}`);
    quotas.set(tenant, {
      gpuMilli: Math.round((gpus ?? Infinity) * GPU_MILLI),
      cpuMilli: Math.round((cpus ?? Infinity) * 1000),
    });
  }, skip);
  return quotas;
}
