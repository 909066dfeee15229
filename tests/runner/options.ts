/** The facts of this machine that decide the jobs. */
import { RUNTIME_KINDS, RUNTIME_VARIABLE, selectedRuntime } from "../system/runtime/selection.ts";
import { includesTier, type Tier } from "../tiers.ts";
import { describeMissing, missingTools, toolPath } from "../tools/table.ts";
import type { JobOptions } from "./jobs.ts";
import { checksLeaks } from "./leaks.ts";

export function readJobOptions(isSoak: boolean): JobOptions {
  const runtimes = Deno.env.has(RUNTIME_VARIABLE)
    ? [selectedRuntime()]
    : RUNTIME_KINDS.filter((runtime) => runtime !== "crio" || toolPath("crio") !== null);
  return { isSoak, runtimes, checksLeaks };
}

/** @returns the reasons why this machine can't run a tier, each with its remedy */
export function findObstacles(tier: Tier): readonly string[] {
  const missing = missingTools(tier);
  return [
    ...includesTier(tier, "node") && Deno.uid() !== 0 ? ["it has to run as root"] : [],
    ...missing.length > 0 ? [describeMissing(missing)] : [],
  ].map((reason) => `can't run the tier ${tier}: ${reason}`);
}
