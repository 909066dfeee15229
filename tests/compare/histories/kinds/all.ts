/** The histories of all kinds, by the plural name of a workload or of a sort of trouble. */
import { SimRandom } from "../../../sim/world/random.ts";
import type { History, Life } from "../history.ts";
import type { Load } from "../metrics_server.ts";
import { autoscalerLife } from "./autoscaler.ts";
import { cronJobLife } from "./cron_job.ts";
import { daemonSetLife } from "./daemon_set.ts";
import { deploymentLife } from "./deployment.ts";
import { jobLife } from "./job.ts";
import { statefulSetLife } from "./stateful_set.ts";
import { flowLife, rejectedLife, scenarioLife } from "./trouble.ts";

type LoadedLife = (...args: [...Parameters<Life>, loads: Map<string, Load>]) => History;

const LIVES: Readonly<Record<string, LoadedLife>> = {
  deployments: deploymentLife,
  statefulsets: statefulSetLife,
  daemonsets: daemonSetLife,
  jobs: jobLife,
  cronjobs: cronJobLife,
  horizontalpodautoscalers: autoscalerLife,
  rejections: rejectedLife,
  scenarios: scenarioLife,
  flows: flowLife,
};

export const KINDS: readonly string[] = Object.keys(LIVES);

export interface NamedHistory {
  readonly name: string;
  /** Always the same steps, for the namespace that it is played in. */
  readonly make: (namespace: string, loads: Map<string, Load>) => History;
}

export interface HistorySelection {
  readonly seed: number;
  /** Histories of each kind. */
  readonly count: number;
  /** Default: all. */
  readonly names?: readonly string[];
}

/** The kinds take turns, since some wait longer than others. */
export function makeHistories(
  kinds: readonly string[],
  { seed, count, names }: HistorySelection,
): NamedHistory[] {
  return Array.from({ length: count }, (_, index) =>
    kinds.map((kind) => ({
      name: `${kind}-${index}`,
      make: (namespace: string, loads: Map<string, Load>) =>
        LIVES[kind](SimRandom.stream(seed, `${kind} ${index}`), namespace, loads),
    }))).flat().filter(({ name }) => names?.includes(name) ?? true);
}
