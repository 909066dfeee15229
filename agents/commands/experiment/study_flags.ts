/** The flags of commands that take an experiment file, or one workload instead. */
import { file } from "../../../store/flags/flag_types.ts";
import { DATA_FLAG, DEMAND_FLAG } from "../../flags/experiment_flags.ts";
import type { Study } from "../../lab/experiment/study.ts";
import { WORKLOAD_FLAGS } from "../workload_flags.ts";

const { trace, nodes, pods, manifests } = WORKLOAD_FLAGS;

export const STUDY_FLAGS = {
  "experiment": [file, "", "use the workloads of this experiment file, or beware-of-fragmentation"],
  ...DATA_FLAG,
  trace,
  nodes,
  pods,
  manifests,
  ...DEMAND_FLAG,
} as const;

interface StudyFlags {
  readonly experiment: string | null;
  readonly data: string | null;
  readonly trace: readonly string[];
  readonly nodes: string | null;
  readonly pods: string | null;
  readonly manifests: readonly string[];
  readonly demand: number | null;
}

/** @returns the flags of one workload that are set, as fields of an experiment file */
function fieldsOf({ trace, nodes, pods, manifests, demand }: StudyFlags): [string, unknown][] {
  return Object.entries({ trace, nodes, pods, manifests, demand })
    .filter(([, value]) => value !== null && String(value) !== "");
}

export function checkStudyFlags(flags: StudyFlags): string[] {
  const [first] = fieldsOf(flags);
  if (flags.experiment !== null) {
    return first ? [`--${first[0]} can't be combined with --experiment; set it in the file`] : [];
  }
  if (flags.data !== null) return ["--data needs --experiment"];
  return first
    ? []
    : ["name workloads: --experiment, --trace, --nodes with --pods, or --manifests"];
}

/** Errors: rejects with StartupError, TextFileError. */
export async function studyOf(flags: StudyFlags): Promise<Study> {
  const { checkStudy, readStudy } = await import("../../lab/experiment/study.ts");
  if (flags.experiment !== null) return await readStudy(flags.experiment, flags.data);
  const workload = { name: "workload", ...Object.fromEntries(fieldsOf(flags)) };
  return checkStudy("the flags", { workloads: [workload] });
}
