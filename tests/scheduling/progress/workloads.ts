/** Random kinds of pods, which compete for a few CPUs, ports and zones. */
import { EMPTY_SPEC, type PodSpecRow, type PodTerm } from "../../../scheduler/mod.ts";
import type { Dice } from "../../support/scheduler/generate.ts";
import { cpus } from "../../support/scheduler/small_cluster.ts";

export const HOST = "kubernetes.io/hostname";
export const ZONE = "topology.kubernetes.io/zone";
export const APPS = ["a", "b"];

function selectorOf(key: string, value: string): PodTerm["selector"] {
  return [{ key, operator: "In", values: [value] }];
}

function termsOf(dice: Dice, selector = selectorOf("app", dice.pick(APPS))): PodTerm[] {
  const topologyKey = dice.pick([HOST, ZONE]);
  return [{ topologyKey, namespaces: ["default"], namespaceSelector: null, selector }];
}

function spreadOf(topologyKey: string, selector: PodTerm["selector"]): PodSpecRow["spread"] {
  const policies = { nodeAffinityPolicy: "Honor", nodeTaintsPolicy: "Ignore" } as const;
  const whenUnsatisfiable = "DoNotSchedule";
  return [{ maxSkew: 1, minDomains: 1, topologyKey, whenUnsatisfiable, selector, ...policies }];
}

export function randomKind(dice: Dice, mayPreempt: boolean): PodSpecRow {
  const app = selectorOf("app", dice.pick(APPS));
  return {
    ...EMPTY_SPEC,
    requests: cpus(1 + dice.roll(3)),
    priority: dice.pick([0, 0, 0, 10, 20]),
    mayPreempt: mayPreempt && dice.chance(75),
    ...dice.chance(20) && { requiredAntiAffinity: termsOf(dice) },
    ...dice.chance(15) && { requiredAffinity: termsOf(dice) },
    ...dice.chance(15) && { hostPorts: [{ ip: "0.0.0.0", protocol: "TCP", port: 80 }] },
    ...dice.chance(15) && { nodeSelector: { [ZONE]: `z${dice.roll(2)}` } },
    ...dice.chance(20) && { spread: spreadOf(dice.pick([HOST, ZONE]), app) },
  };
}

/** @returns a kind with the label "job", and perhaps a rule among the pods of that job */
export function kindOfJob(dice: Dice, kind: PodSpecRow, job: string): PodSpecRow {
  const own = selectorOf("job", job);
  const rule = dice.pick([
    {},
    {},
    { spread: spreadOf(ZONE, own), requests: cpus(1) },
    { requiredAntiAffinity: termsOf(dice, own) },
  ]);
  return { ...kind, ...rule, labels: { app: dice.pick(APPS), job } };
}
