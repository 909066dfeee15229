/** `balsa simulate`: runs scheduling policies on a workload. */
import type { FlagValues } from "../../store/base/flags/flag_table.ts";
import {
  COST_FLAGS,
  DEMAND_FLAG,
  EXPERIMENT_FLAGS,
  LOADS_FLAG,
  MEASURE_FLAGS,
  MODEL_FLAG,
  QUOTAS_FLAG,
  TIME_FLAGS,
  WINDOW_FLAG,
} from "../flags/experiment_flags.ts";
import { shellWord } from "../machine/shell_word.ts";
import { defineCommand, type ExitCode } from "./command.ts";
import {
  checkWorkloadFlags,
  CONTROLLERS_FLAGS,
  sourceOf,
  WORKLOAD_FLAGS,
} from "./workload_flags.ts";

const sections = {
  "Workload": WORKLOAD_FLAGS,
  "Changes of the workload": {
    ...QUOTAS_FLAG,
    ...MODEL_FLAG,
    ...DEMAND_FLAG,
    ...WINDOW_FLAG,
    ...LOADS_FLAG,
    "estimates": TIME_FLAGS.estimates,
    ...CONTROLLERS_FLAGS,
  },
  "Costs of interruptions": COST_FLAGS,
  "Metrics": MEASURE_FLAGS,
  ...EXPERIMENT_FLAGS,
} as const;

function check(flags: FlagValues<typeof sections>): string[] {
  const [timed] = Object.entries({
    "--load": flags.loads.length,
    "--estimates": flags.estimates,
    "--model": flags.model,
    "--window": flags.window,
    "--pods-csv": flags.podsCsv,
  }).find(([, value]) => value) ?? [];
  const [ofOneLoad] = Object.entries({
    "--moved": flags.moved,
    "--pods-csv": flags.podsCsv,
    "--resume": flags.resume,
  }).find(([, value]) => value) ?? [];
  return [
    ...ofOneLoad && flags.loads.length > 1 ? [`${ofOneLoad} needs a single --load`] : [],
    ...checkWorkloadFlags(flags),
    ...flags.demand && flags.scale !== 1 ? ["--scale can't be combined with --demand"] : [],
    ...timed && flags.demand
      ? [`${timed} can't be combined with --demand, which has no times`]
      : [],
  ];
}

async function run(flags: FlagValues<typeof sections>): Promise<ExitCode> {
  const { simulate } = await import("../lab/simulate/command.ts");
  const { filesIn } = await import("../lab/report/write_results.ts");
  const command = ["balsa", ...Deno.args].map(shellWord).join(" ");
  return await simulate({
    ...flags,
    ...flags.out !== null && filesIn(flags.out, flags),
    source: sourceOf(flags)!,
    moved: flags.moved || null,
    seeds: flags.seeds.flat(),
    command,
  });
}

export const command = defineCommand({
  description:
    "Schedules the pods of a workload on its nodes in virtual time, with the scheduler of real\n" +
    "clusters, and compares policies. The same files, flags and seeds give identical results.\n" +
    "Examples:\n" +
    "  balsa simulate --nodes nodes.csv --pods pods.csv --policy best-fit,fgd --demand 130\n" +
    "  balsa simulate --trace KTH-SP2.swf --load 0.9 --policy fifo,easy-backfill --html report.html\n" +
    "  balsa simulate --trace KTH-SP2.swf --load 0.6,0.7,0.8 --window 2000 --seeds 1..5 --out curve\n" +
    "  balsa simulate --recording monday.cbor --seeds 42..46 --all-metrics --moved 3",
  rejectsRepeats: true,
  sections,
  check,
  run,
});
