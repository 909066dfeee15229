/** The scenarios that both the simulation and the comparison with Kubernetes play. */
import type { SimRandom } from "../../sim/world/random.ts";
import { aggregatedKind, uninstalledKind, unlistableKind } from "./kinds.ts";
import { jobDeadline, protectedObject } from "./rejections.ts";
import type { Task } from "./tenant.ts";

const SCENARIOS = [aggregatedKind, uninstalledKind, unlistableKind, jobDeadline, protectedObject];

export function anyScenario(random: SimRandom): Task[] {
  return random.pick(SCENARIOS)(random);
}
