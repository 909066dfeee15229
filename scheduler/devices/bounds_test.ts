/** Requests of GPU clusters that an unpruned search does not finish: their results and their work. */
import assert from "node:assert/strict";
import {
  ask,
  attributes,
  byAttribute,
  claim,
  device,
  deviceClass,
  DRIVER,
  nodeNamed,
  onNode,
  slice,
} from "../../tests/support/scheduler/devices.ts";
import { EMPTY_POD, EMPTY_SPEC, NO_DEVICES, Scheduler } from "../mod.ts";
import type { Alternative, AttributeConstraint, ClaimRow, SliceRow } from "./device_row.ts";
import { DeviceLedger } from "./ledger.ts";
import { PodSearch } from "./pod_search.ts";

const range = (length: number) => Array.from({ length }, (_, i) => i);
const want = (name: string, type: string, count = 1) =>
  ask(name, { selectors: [`type=${type}`], count });
const same = (name: string, ...requests: string[]) => ({
  attribute: `${DRIVER}/${name}`,
  requests,
  isDistinct: false,
});
const of = (
  asks: readonly (Alternative | Alternative[])[],
  ...constraints: AttributeConstraint[]
) => claim("c", asks, { constraints });

/** Eight GPUs, each with the functions of a network card, without those in use. */
function rails(functions: number, ...used: string[]): SliceRow {
  const on = (i: number, type: string, name: string) =>
    device(name, { attributes: attributes({ type, root: `${i}`, numa: `${i >> 2}` }) });
  const gpus = range(8).map((i) => on(i, "gpu", `g${i}`));
  const cards = range(8).flatMap((i) => range(functions).map((f) => on(i, "nic", `n${i}${f}`)));
  return slice([...gpus, ...cards].filter(({ name }) => !used.includes(name)));
}

/** All GPUs first, then their cards. */
function pairs(count: number): ClaimRow {
  const asks = ["gpu", "nic"].flatMap((type) => range(count).map((i) => want(type + i, type)));
  return of(asks, ...range(count).map((i) => same("root", `gpu${i}`, `nic${i}`)));
}

const PROFILES = [
  ["7g", 8, [0]],
  ["1g", 1, range(7)],
  ["2g", 2, [0, 2, 4]],
  ["3g", 4, [
    0,
    4,
  ]],
] as const;

/** Eight GPUs with all their partitions. @param busy GPUs whose first eighth is in use */
function partitions(busy: number): SliceRow {
  const eighth = (gpu: number, at: number, amount = 1n) => ({
    set: `${gpu}`,
    counter: `${at}`,
    amount,
  });
  const devices = range(8).flatMap((gpu) =>
    PROFILES.flatMap(([type, size, starts]) =>
      starts.map((start) =>
        device(`${gpu}-${type}${start}`, {
          attributes: attributes({ type, parent: `${gpu}` }),
          consumes: range(size).map((at) => eighth(gpu, start + at)),
        })
      )
    )
  );
  const counters = range(8).flatMap((gpu) =>
    range(8).map((at) => eighth(gpu, at, gpu < busy && at === 0 ? 0n : 1n))
  );
  return slice(devices, { counters });
}

const MIXED = of(
  [want("a", "1g"), want("b", "1g"), want("c", "2g"), want("d", "3g")],
  same("parent"),
);

// deno-fmt-ignore
const CASES: readonly (readonly [string, SliceRow, ClaimRow, string])[] = [
  ["six pairs, with a card in use", rails(1, "n00"), pairs(6), "g1 g2 g3 g4 g5 g6 n10 n20 n30 n40 n50 n60"],
  ["eight pairs, with a GPU in use", rails(1, "g0"), pairs(8), "none"],
  ["seven pairs, of which six are intact", rails(1, "g0", "n10"), pairs(7), "none"],
  ["functions and GPUs of one socket", rails(8, "g0"), of([want("n", "nic", 4), want("g", "gpu", 4)], same("numa")), "n40 n41 n42 n43 g4 g5 g6 g7"],
  ["functions of nine different cards", rails(8), of([want("n", "nic", 9)], { ...same("root"), isDistinct: true }), "none"],
  ["17 lists for 16 devices", rails(1), of(range(17).map((i) => [want(`${i}/a`, "gpu"), want(`${i}/b`, "nic")])), "none"],
  ["partitions that need an empty GPU", partitions(6), MIXED, "6-1g0 6-1g1 6-2g2 6-3g4"],
  ["the same without an empty GPU", partitions(8), MIXED, "none"],
  ["eight small partitions of one GPU", partitions(0), of([want("a", "1g", 8)], same("parent")), "none"],
  ["more partitions than memory", partitions(0), of([want("a", "1g", 10), want("b", "3g", 14)]), "none"],
  ["eight small partitions and seven GPUs", partitions(0), of([want("a", "1g", 8), want("b", "7g", 7)]), "none"],
];

for (const [name, published, wanted, expected] of CASES) {
  Deno.test(`${name}: decided within a thousandth of the default timeout`, () => {
    const ledger = new DeviceLedger(byAttribute);
    ledger.setClass("gpu", deviceClass("gpu"));
    ledger.setSlice(published);
    const outcome = new PodSearch(ledger.searches, [wanted], null, 10).outcomeOn(nodeNamed("n1"));
    const found = outcome.kind === "allocated"
      ? outcome.allocations[0].devices.map((it) => it.device).join(" ")
      : outcome.kind;
    assert.equal(found, expected);
  });
}

Deno.test("the nodes share filterTimeout, and have one reason if it is used up", () => {
  const messages = [0, 12, 1].map((filterTimeoutMs) => {
    const profiles = [{ args: { DynamicResources: { filterTimeoutMs } } }];
    const scheduler = new Scheduler({ profiles, matchDevice: byAttribute });
    for (const name of ["n1", "n2", "n3", "n4"]) {
      scheduler.setNode({ ...nodeNamed(name), allowedPods: 9 }, 0);
      scheduler.devices.setSlice({ ...partitions(0), name, pool: name, reach: onNode(name) });
    }
    scheduler.devices.setClass("gpu", deviceClass("gpu"));
    scheduler.devices.setClaim("default/c", of([want("a", "1g", 8), want("b", "7g", 7)]));
    const template = scheduler.templates.intern({
      ...EMPTY_SPEC,
      devices: { ...NO_DEVICES, claims: ["default/c"] },
    });
    scheduler.setPending({ ...EMPTY_POD, uid: "p", name: "p", template }, "default-scheduler", 0);
    const [action] = scheduler.plan(0, 1);
    return action.kind === "reject" && action.message.match(/: (.*?)\./)![1];
  });
  assert.deepEqual(messages, [
    "4 cannot allocate all claims",
    "2 cannot allocate all claims, 2 timed out trying to allocate devices",
    "4 timed out trying to allocate devices",
  ]);
});
