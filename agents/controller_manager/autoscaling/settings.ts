/** Default behaviour of autoscalers. */
import { nanosOf } from "../../api/quantity.ts";
import type { HorizontalPodAutoscalerSpec } from "../../api/types.ts";

export interface AutoscalerSettings {
  /** Sync period in milliseconds. */
  readonly syncMillis: number;
  /** Tolerated deviation of a metric from its target; 0.1 is a tenth. */
  readonly tolerance: number;
  /** Stabilisation window for scaling down, milliseconds. */
  readonly stabilizationMillis: number;
  /** Period after a pod's start in which only usage since it became ready counts, milliseconds. */
  readonly cpuInitializationMillis: number;
  /** A pod that was ready no later than this has not really been ready yet, milliseconds. */
  readonly initialReadinessMillis: number;
}

export const AUTOSCALER_DEFAULTS: AutoscalerSettings = {
  syncMillis: 15_000,
  tolerance: 0.1,
  stabilizationMillis: 300_000,
  cpuInitializationMillis: 300_000,
  initialReadinessMillis: 30_000,
};

export interface Tolerance {
  readonly up: number;
  readonly down: number;
}

/** The autoscaler's own tolerance, or that for all. */
export function toleranceOf(
  { behavior }: HorizontalPodAutoscalerSpec,
  { tolerance }: AutoscalerSettings,
): Tolerance {
  const share = (text: string | number | undefined) =>
    text === undefined ? tolerance : Number(nanosOf(text)) / 1e9;
  return { up: share(behavior?.scaleUp?.tolerance), down: share(behavior?.scaleDown?.tolerance) };
}
