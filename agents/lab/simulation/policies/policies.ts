/** The built-in policies of simulations. */
import {
  BASELINES,
  PLACEMENTS,
  type ProfileConfig,
  profileOf,
  type QueuePolicy,
  type TypicalPod,
} from "../../../../scheduler/mod.ts";

export interface PolicyInput {
  /** The most frequent pods of the workload. */
  readonly typicalPods: readonly TypicalPod[];
  /** See `Workload`. */
  readonly isPreemptive?: boolean;
  /** Called when a policy fails; its result is ignored then. */
  readonly onProblem: (message: string) => void;
}

export interface Policy {
  readonly name: string;
  readonly description: string;
  readonly profile: (input: PolicyInput) => ProfileConfig;
  /** Called once per run; absent = the policy only filters and scores nodes. */
  readonly queue?: () => QueuePolicy;
  /** True if it is known that no decision of its queue depends on estimates. */
  readonly ignoresEstimates?: boolean;
  /** Names of the values that an experiment can set; absent = none. */
  readonly parameters?: readonly string[];
  /** Called at the end of each run. */
  readonly close?: () => void;
}

const WITHOUT_ESTIMATES = ["fifo", "drf", "tiresias", "defrag"];

export const POLICIES: readonly Policy[] = [
  ...PLACEMENTS,
  ...BASELINES.map(({ name, description, create }): Policy => ({
    name,
    description,
    profile: (input) => profileOf(create(), input),
    queue: create,
    ignoresEstimates: WITHOUT_ESTIMATES.includes(name),
    parameters: Object.keys(create().parameters ?? {}),
  })),
];
