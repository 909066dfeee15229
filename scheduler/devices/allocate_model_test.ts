/**
 * Compares the allocator with brute force on small random nodes: it finds a solution if and only if
 * one exists, the first request gets its earliest alternative, and the solution is valid. Run one
 * case with `SEED=n`.
 */

import assert from "node:assert/strict";
import { Dice } from "../../tests/support/scheduler/generate.ts";
import { allocate } from "./allocate.ts";
import { Shares } from "./capacity.ts";
import type { Allocation, Alternative, ClaimRow, DeviceRow } from "./device_row.ts";
import { buildPool } from "./pools.ts";
import {
  ask,
  attributes,
  byAttribute,
  capacity,
  claim,
  device,
} from "../../tests/support/scheduler/devices.ts";
import { deviceClass, nodeNamed, slice } from "../../tests/support/scheduler/devices.ts";

const CASES = 1500;
const CLASSES = new Map([["gpu", deviceClass("gpu")]]);
const COUNTER = { set: "s", counter: "c" };
const ATTRIBUTE = "gpu.example.com/root";

interface World {
  readonly devices: readonly DeviceRow[];
  readonly taken: ReadonlySet<string>;
  /** Parts of devices that others hold. */
  readonly parts: ReadonlyMap<string, bigint>;
  readonly counter: bigint;
  readonly claims: readonly ClaimRow[];
}

function randomAsk(dice: Dice, name: string): Alternative {
  return ask(name, {
    count: 1 + dice.roll(2),
    mode: dice.chance(15) ? "All" : "ExactCount",
    selectors: dice.chance(40) ? [`kind=${dice.pick(["x", "y"])}`] : [],
    adminAccess: dice.chance(10),
    tolerations: dice.chance(30) ? [{ key: "t", operator: "Exists", value: "", effect: "" }] : [],
    capacities: new Map(dice.chance(40) ? [["memory", BigInt(1 + dice.roll(2))]] : []),
  });
}

function randomWorld(dice: Dice): World {
  const devices = Array.from({ length: 1 + dice.roll(5) }, (_, i) =>
    device(`d${i}`, {
      attributes: attributes({ kind: dice.pick(["x", "y"]), root: dice.pick(["a", "b"]) }),
      taints: dice.chance(15) ? [{ key: "t", value: "", effect: "NoSchedule" }] : [],
      consumes: dice.chance(40) ? [{ ...COUNTER, amount: BigInt(1 + dice.roll(3)) }] : [],
      isShareable: dice.chance(40),
      capacities: dice.chance(60) ? [capacity("memory", BigInt(1 + dice.roll(4)))] : [],
    }));
  const held = devices.filter(() => dice.chance(20));
  const taken = new Set(held.filter((one) => !one.isShareable).map(({ id }) => id));
  const parts = new Map(held.filter((one) => one.isShareable).map(({ id }) => [id, 1n]));
  const claims = Array.from({ length: 1 + dice.roll(2) }, (_, c) => {
    const asks = Array.from(
      { length: 1 + dice.roll(2) },
      (_, r) =>
        dice.chance(30)
          ? [randomAsk(dice, `r${r}/a`), randomAsk(dice, `r${r}/b`)]
          : randomAsk(dice, `r${r}`),
    );
    const constraints = dice.chance(30)
      ? [{
        requests: dice.chance(50) ? [] : ["r0"],
        attribute: ATTRIBUTE,
        isDistinct: dice.chance(40),
      }]
      : [];
    return claim(`c${c}`, asks, { constraints });
  });
  return { devices, taken, parts, counter: BigInt(dice.roll(6)), claims };
}

/** The device memory that an alternative consumes; undefined if there is too little. */
function partOf({ capacities: asked }: Alternative, { capacities }: DeviceRow) {
  if (capacities.length === 0) return asked.size === 0 ? 0n : undefined;
  const part = asked.get("memory") ?? capacities[0].amount;
  return part <= capacities[0].amount ? part : undefined;
}

function hasRoom(one: DeviceRow, used: bigint): boolean {
  return one.capacities.every(({ amount }) => used <= amount);
}

function selects(world: World, alternative: Alternative, one: DeviceRow): boolean {
  const part = partOf(alternative, one);
  return part !== undefined && hasRoom(one, part + (world.parts.get(one.id) ?? 0n)) &&
    alternative.selectors.every((selector) => byAttribute(one, selector) === true);
}

/** A choice of devices for every request, as names of devices. */
type Choice = readonly (readonly DeviceRow[])[];

function tolerates({ tolerations }: Alternative, { taints }: DeviceRow): boolean {
  return taints.length === 0 || tolerations.length > 0;
}

/** True if devices, given to the chosen alternatives, break no rule. */
function isValid(world: World, chosen: readonly Chosen[], choice: Choice): boolean {
  const holders = new Map<string, Set<number>>();
  const parts = new Map(world.parts);
  const inUse = new Set([...world.taken, ...world.parts.keys()]);
  let used = 0n;
  for (const { id, consumes } of world.devices) {
    if (inUse.has(id)) used += consumes.reduce((sum, { amount }) => sum + amount, 0n);
  }
  for (let i = 0; i < chosen.length; i++) {
    const { claim, alternative } = chosen[i];
    for (const one of choice[i]) {
      if (!tolerates(alternative, one)) return false;
      const isShared = one.isShareable && inUse.has(one.id);
      if (one.isShareable) {
        const sum = (parts.get(one.id) ?? 0n) + partOf(alternative, one)!;
        if (!hasRoom(one, sum)) return false;
        parts.set(one.id, sum);
      } else if (!mayHold(world, { id: one.id, claim, alternative }, holders)) return false;
      if (isShared) continue;
      inUse.add(one.id);
      for (const { amount } of one.consumes) {
        used += amount;
        if (used > world.counter) return false;
      }
    }
  }
  return world.claims.every((_, index) => keepsConstraints(world, index, chosen, choice));
}

function mayHold(
  { taken }: World,
  { id, claim, alternative }: Chosen & { readonly id: string },
  holders: Map<string, Set<number>>,
): boolean {
  const known = holders.get(id);
  if (alternative.adminAccess) {
    if (known?.has(claim)) return false;
  } else if ((known !== undefined && known.size > 0) || taken.has(id)) return false;
  if (known === undefined) holders.set(id, new Set([claim]));
  else known.add(claim);
  return true;
}

function keepsConstraints(
  world: World,
  index: number,
  chosen: readonly Chosen[],
  choice: Choice,
): boolean {
  return world.claims[index].constraints.every(({ requests, isDistinct }) => {
    const roots = chosen.flatMap(({ claim, alternative }, i) => {
      const own = alternative.name.split("/")[0];
      const counts = claim === index && (requests.length === 0 || requests.includes(own));
      return counts ? choice[i].map((it) => it.attributes.get(ATTRIBUTE)) : [];
    });
    const values = new Set(roots).size;
    return isDistinct ? values === roots.length : values <= 1;
  });
}

interface Chosen {
  readonly claim: number;
  readonly alternative: Alternative;
}

function* subsets<T>(items: readonly T[], size: number, from = 0): Generator<T[]> {
  if (size === 0) yield [];
  for (let i = from; size > 0 && i < items.length; i++) {
    for (const rest of subsets(items, size - 1, i + 1)) yield [items[i], ...rest];
  }
}

function hasSolution(world: World, chosen: readonly Chosen[], choice: Choice = []): boolean {
  if (choice.length === chosen.length) return isValid(world, chosen, choice);
  const { alternative } = chosen[choice.length];
  const fitting = world.devices.filter((one) => selects(world, alternative, one));
  if (alternative.mode === "All") {
    return fitting.length > 0 && hasSolution(world, chosen, [...choice, fitting]);
  }
  for (const some of subsets(fitting, alternative.count)) {
    if (hasSolution(world, chosen, [...choice, some])) return true;
  }
  return false;
}

/** Every way to choose among alternatives, earliest first. */
function* ways(world: World): Generator<Chosen[]> {
  const requests = world.claims.flatMap(({ requests }, claim) =>
    requests.map(({ alternatives }) => ({ claim, alternatives }))
  );
  function* from(index: number): Generator<Chosen[]> {
    if (index === requests.length) return yield [];
    const { claim, alternatives } = requests[index];
    for (const alternative of alternatives) {
      for (const rest of from(index + 1)) yield [{ claim, alternative }, ...rest];
    }
  }
  yield* from(0);
}

function choiceOf(world: World, chosen: readonly Chosen[], found: readonly Allocation[]): Choice {
  return chosen.map(({ claim, alternative }) =>
    found[claim].devices.filter(({ request }) => request === alternative.name)
      .map(({ device }) => world.devices.find(({ name }) => name === device)!)
  );
}

function run(seed: number): void {
  const world = randomWorld(new Dice(seed));
  const counters = [{ ...COUNTER, amount: world.counter }];
  const parts = [
    slice(world.devices, { sliceCount: 2 }),
    slice([], { name: "counters", sliceCount: 2, reach: null, counters, pool: "pool" }),
  ];
  const pool = buildPool("pool", parts);
  const shares = new Shares();
  for (const [id, part] of world.parts) shares.add(id, new Map([["memory", part]]));
  const outcome = allocate({
    claims: world.claims,
    node: nodeNamed("n1"),
    views: [{ pool, devices: world.devices, isInvalid: false, isLast: false }],
    classes: CLASSES,
    matches: byAttribute,
    isTaken: (id) => world.taken.has(id),
    shares,
  });
  // A constraint that forbids a request for all devices is the claim's own fault.
  if (outcome.kind === "problem") {
    return assert.match(outcome.reason, /claim constraint would not be satisfied/, `SEED=${seed}`);
  }
  const best: readonly Chosen[] | undefined = [...ways(world)].find((chosen) =>
    hasSolution(world, chosen)
  );
  assert.equal(outcome.kind, best === undefined ? "none" : "allocated", `SEED=${seed}`);
  if (outcome.kind === "none" || best === undefined) return;
  assert.equal(chosenBy(world, outcome.allocations)[0].alternative, best[0].alternative);
  checkSolution(world, outcome.allocations, `SEED=${seed}`);
}

/** @returns which alternative of each request was taken */
function chosenBy(world: World, found: readonly Allocation[]): Chosen[] {
  return world.claims.flatMap(({ requests }, claim) =>
    requests.map(({ alternatives }) => {
      const given = (name: string) => found[claim].devices.some(({ request }) => request === name);
      return { claim, alternative: alternatives.find(({ name }) => given(name))! };
    })
  );
}

function checkSolution(world: World, found: readonly Allocation[], note: string): void {
  const chosen = chosenBy(world, found);
  const choice = choiceOf(world, chosen, found);
  chosen.forEach(({ alternative }, i) => {
    const fitting = world.devices.filter((one) => selects(world, alternative, one));
    const count = alternative.mode === "All" ? fitting.length : alternative.count;
    assert.equal(choice[i].length, count, `${note}: ${alternative.name}`);
    assert(choice[i].every((one) => fitting.includes(one)), note);
  });
  assert(isValid(world, chosen, choice), `${note}: what was found breaks a rule`);
}

Deno.test("finds a valid solution if and only if brute force finds one", () => {
  const only = Number(Deno.env.get("SEED") ?? "");
  for (let seed = only || 1; seed <= (only || CASES); seed++) run(seed);
});
