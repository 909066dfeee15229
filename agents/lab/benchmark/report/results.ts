/** PURE. Everything that a report is made from. */
import type { FileFacts, Program } from "../../simulation/report/provenance.ts";
import type { Measurements, RunOutcome } from "../measurements.ts";
import type { Profile } from "../profiles/profile.ts";
import type { ClusterChoice, RunPlan } from "../run_plan.ts";

export interface Run {
  readonly workload: string;
  readonly scheduler: string;
  /** From 1. */
  readonly repeat: number;
  readonly outcome: RunOutcome;
}

export interface Results {
  readonly command: string;
  readonly program: Program;
  readonly machine: { readonly cpu: string; readonly cores: number };
  readonly cluster: ClusterChoice["kind"];
  readonly time: RunPlan["time"];
  readonly qps: number;
  readonly schedulers: readonly {
    readonly label: string;
    readonly profile: Profile;
    /** Other than Balsa. */
    readonly programs: readonly FileFacts[];
  }[];
  readonly workloads: readonly {
    readonly name: string;
    readonly parameters: Readonly<Record<string, number>>;
    readonly assumptions: readonly string[];
    readonly inputs: readonly FileFacts[];
  }[];
  readonly runs: readonly Run[];
}

/** The runs of one scheduler on one workload. */
export interface Series {
  readonly label: string;
  /** Empty if one of them failed. */
  readonly runs: readonly Measurements[];
  /** "" = none. */
  readonly failure: string;
}

/** @returns one for each scheduler */
export function seriesOf({ runs, schedulers }: Results, workload: string): Series[] {
  return schedulers.map(({ label }) => {
    const outcomes = runs.filter((it) => it.workload === workload && it.scheduler === label)
      .map(({ outcome }) => outcome);
    const failure = outcomes.find((it) => it.kind === "failed")?.reason ?? "";
    const measured = outcomes.flatMap((it) => it.kind === "measured" ? [it.measurements] : []);
    return { label, failure, runs: failure === "" ? measured : [] };
  });
}

export function fileNameOf(workload: string): string {
  return workload.replace(/[^\w-]+/g, "_");
}
