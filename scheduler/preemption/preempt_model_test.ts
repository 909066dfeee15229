/**
 * Preemption against a model of its documented rules, node by node: the victims, and the node with
 * the lowest costs, over random clusters with budgets. Run one case with `SEED=n`.
 */

import assert from "node:assert/strict";
import { decide, Scratch } from "../decide/decide.ts";
import { TemplateTable } from "../rows/intern.ts";
import { EMPTY_NODE } from "../rows/node_row.ts";
import { NodeTable } from "../rows/node_table.ts";
import { EMPTY_SPEC } from "../rows/pod_row.ts";
import type { Labels, PodRow } from "../rows/pod_row.ts";
import { preempt, preemptWithoutVictims } from "./preempt.ts";
import type { DisruptionBudget } from "./trial.ts";
import { buildProfile } from "../plugins/profile.ts";
import { Dice } from "../../tests/support/scheduler/generate.ts";

const PROFILE = buildProfile();
const CAPACITY = 2000;

interface Costs {
  readonly victims: readonly string[];
  /** Compared place by place, lower is better. */
  readonly rank: readonly number[];
}

const cpuOf = (pod: PodRow) => pod.template.spec.requests.cpuMilli;
const priorityOf = (pod: PodRow) => pod.template.spec.priority;

function naiveCosts(pods: readonly PodRow[], want: PodRow, allowed: number): Costs | null {
  const potential = pods.filter((it) => priorityOf(it) < priorityOf(want))
    .sort((a, b) => priorityOf(b) - priorityOf(a) || a.startMs - b.startMs);
  let used = pods.reduce((sum, it) => sum + cpuOf(it), 0) -
    potential.reduce((sum, it) => sum + cpuOf(it), 0);
  if (potential.length === 0 || used + cpuOf(want) > CAPACITY) return null;
  let left = allowed;
  const guarded = potential.filter(({ template: { spec } }) =>
    spec.labels.guarded === "yes" && --left < 0
  );
  const victims: PodRow[] = [];
  for (const pod of [...guarded, ...potential.filter((it) => !guarded.includes(it))]) {
    if (used + cpuOf(pod) + cpuOf(want) <= CAPACITY) used += cpuOf(pod);
    else victims.push(pod);
  }
  if (victims.length === 0) return null;
  const highest = Math.max(...victims.map(priorityOf));
  const started = victims.filter((it) => priorityOf(it) === highest).map(({ startMs }) => startMs);
  return {
    victims: victims.map(({ uid }) => uid).sort(),
    rank: [
      victims.filter((it) => guarded.includes(it)).length,
      highest,
      victims.reduce((sum, it) => sum + priorityOf(it) + 2 ** 31, 0),
      victims.length,
      -Math.min(...started),
    ],
  };
}

function compare(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((value, i) => value !== b[i]);
  return at < 0 ? 0 : a[at] - b[at];
}

function checkOne(seed: number): boolean {
  const dice = new Dice(seed);
  const templates = new TemplateTable();
  const table = new NodeTable();
  let uids = 0;
  const podOf = (priority: number, cpuMilli: number, guarded: boolean): PodRow => {
    const requests = { cpuMilli, memoryBytes: 0, ephemeralBytes: 0, scalars: [] };
    const labels: Labels = guarded ? { guarded: "yes" } : {};
    const template = templates.intern({ ...EMPTY_SPEC, requests, priority, labels });
    const uid = `u${uids++}`;
    const startMs = uids * 10 + dice.roll(50) * 1000;
    return { uid, name: uid, template, terminating: false, nominatedNode: "", startMs, group: "" };
  };
  const allowed = dice.roll(3);
  const budget: DisruptionBudget = {
    namespace: "default",
    selector: [{ key: "guarded", operator: "In", values: ["yes"] }],
    disruptionsAllowed: allowed,
    disruptedPods: [],
  };
  const want = podOf(dice.pick([10, 20]), 500 + dice.roll(4) * 500, false);
  const costs = new Map<string, Costs>();
  for (let i = 0; i < 1 + dice.roll(8); i++) {
    const name = `n${i}`;
    const allocatable = { cpuMilli: CAPACITY, memoryBytes: 8e9, ephemeralBytes: 0, scalars: [] };
    table.setNode({ ...EMPTY_NODE, name, allocatable, allowedPods: 20 });
    const pods: PodRow[] = [];
    let free = CAPACITY;
    while (free >= cpuOf(want)) {
      const cpu = Math.min(free, 200 + dice.roll(5) * 200);
      free -= cpu;
      pods.push(podOf(dice.pick([0, 0, 5, 15, 30]), cpu, dice.chance(40)));
    }
    for (const pod of pods) table.addPod(pod, name);
    const cost = naiveCosts(pods, want, allowed);
    if (cost !== null) costs.set(name, cost);
  }
  const nominations = new Map<string, PodRow[]>();
  const { generation } = table;
  const { decision, filtering, helpable, verdicts } = decide(
    { table, profile: PROFILE, pod: want, nominations, seed },
    new Scratch(),
  );
  assert.equal(decision.kind, "unschedulable");
  const input = { table, filtering, verdicts: verdicts(), pod: want, nominations, seed };
  const found = preempt({ ...input, budgets: [budget] });
  assert.equal(table.generation, generation, "trying changes nothing");
  const nobody = preemptWithoutVictims({ table, pod: want, helpable });
  if (nobody !== null) assert.deepEqual(nobody, found);
  if (costs.size === 0) {
    assert.equal(found.nodeName, "");
    return false;
  }
  const chosen = costs.get(found.nodeName);
  assert.ok(chosen, `${found.nodeName} can't be cleared`);
  assert.deepEqual(found.victims.map(({ uid }) => uid).sort(), chosen.victims);
  for (const [name, { rank }] of costs) {
    assert.ok(compare(chosen.rank, rank) <= 0, `${name} costs less than ${found.nodeName}`);
  }
  return true;
}

Deno.test("picks the node with the lowest cost by the documented criteria", () => {
  const only = Deno.env.get("SEED");
  const seeds = only === undefined ? Array.from({ length: 3000 }, (_, i) => i + 1) : [Number(only)];
  let cleared = 0;
  for (const seed of seeds) {
    try {
      if (checkOne(seed)) cleared++;
    } catch (error) {
      throw new Error(`replay with SEED=${seed} deno test -A scheduler/model`, { cause: error });
    }
  }
  assert.ok(cleared > seeds.length / 2 || only !== undefined, `${cleared} cleared`);
});
