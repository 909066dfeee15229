/** Tests of the audit of spreading and affinity, for bindings that overtake each other. */
import assert from "node:assert/strict";
import fc from "fast-check";
import type { Node, Pod } from "../../../api/types.ts";
import { SeededRandom } from "../../random.ts";
import type { HistoryEvent } from "./history.ts";
import { audit } from "./plan_audit.ts";

const ZONES = ["a", "b", "c"];
const REORDER_MICROS = 2_000_000;
/** The time between two decisions. */
const STEP_MICROS = 20_000;

const selecting = (app: string) => ({
  topologyKey: "zone",
  labelSelector: { matchLabels: { app } },
});
const spread = (maxSkew: number) => ({
  topologySpreadConstraints: [{ ...selecting("x"), maxSkew, whenUnsatisfiable: "DoNotSchedule" }],
});
const affinity = (kind: "podAffinity" | "podAntiAffinity", app: string) => ({
  affinity: { [kind]: { requiredDuringSchedulingIgnoredDuringExecution: [selecting(app)] } },
});

function node(name: string, atMicros = -1): HistoryEvent {
  const status = { allocatable: { cpu: "4", memory: "8Gi", pods: "9999" } };
  const object = { metadata: { name, labels: { zone: name } }, spec: {}, status };
  return { kind: "node", node: object as Node, atMicros };
}

function pod(id: number, nodeName: string, spec: object, app = "x"): Pod {
  return {
    metadata: { name: `p${id}`, uid: `p${id}`, namespace: "default", labels: { app } },
    spec: { nodeName, containers: [{ name: "c", image: "i" }], ...spec },
  } as Pod;
}

function bound(pod: Pod, atMicros: number): HistoryEvent {
  const ordinal = Number(pod.metadata.uid!.slice(1));
  return { kind: "bound", pod, atMicros, createdMicros: 0, ordinal };
}

/** @returns the violated rules */
function rulesOf(events: readonly HistoryEvent[]): string[] {
  const { violations } = audit({
    events: [...ZONES.map((it) => node(it)), ...events.toSorted((a, b) => a.atMicros - b.atMicros)],
    waits: [],
    isVictim: () => false,
    isPlaceholder: () => false,
    namespaces: new Map([["default", {}]]),
    fromMicros: 0,
    toMicros: 1e9,
    isTimed: false,
    reorderMicros: REORDER_MICROS,
  });
  return violations.map(({ rule }) => rule);
}

/** @returns the pods of a scheduler that chooses any zone that the skew allows */
function spreadPods(count: number, maxSkew: number, random: SeededRandom): Pod[] {
  const counts = ZONES.map(() => 0);
  return Array.from({ length: count }, (_, id) => {
    const allowed = [0, 1, 2].filter((zone) => counts[zone] - Math.min(...counts) < maxSkew);
    const zone = allowed[random.below(allowed.length)];
    counts[zone]++;
    return pod(id, ZONES[zone], spread(maxSkew));
  });
}

/** Stores each binding up to a second after its decision. */
function delayed(pods: readonly Pod[], random: SeededRandom): HistoryEvent[] {
  return pods.map((it, at) => bound(it, at * STEP_MICROS + random.below(1_000_000)));
}

Deno.test("valid spreading is no violation, however its bindings overtake each other", () =>
  fc.assert(
    fc.property(fc.nat(), fc.integer({ min: 1, max: 5 }), (seed, maxSkew) => {
      const random = new SeededRandom(seed);
      const events = delayed(spreadPods(300, maxSkew, random), random);
      assert.deepEqual(rulesOf([...events, node("a", 3_000_000)]), []);
    }),
    { numRuns: 20 },
  ));

Deno.test("valid spreading is no violation at any speed, delay and order of decisions", () =>
  fc.assert(
    fc.property(
      fc.nat(),
      fc.integer({ min: 1, max: 5 }),
      fc.constantFrom(2, 5, 10, 20, 50, 300),
      fc.constantFrom(1, 3, 10, 20, 100),
      (seed, maxSkew, mostOvertaken, mostOutOfTurn) => {
        const random = new SeededRandom(seed);
        const pods = spreadPods(600, maxSkew, random);
        const events = pods.map((pod, at) => ({
          ...bound(pod, 1000 * (at + random.below(mostOvertaken))),
          ordinal: at + random.below(mostOutOfTurn),
        }));
        assert.deepEqual(rulesOf(events), []);
      },
    ),
    { numRuns: 60 },
  ));

Deno.test("a fast scheduler that ignores spreading is caught, although the zones end even", () => {
  const random = new SeededRandom(1);
  const events = Array.from({ length: 900 }, (_, id) => {
    const zone = ZONES[Math.floor(id / 50) % 3];
    return bound(pod(id, zone, spread(5)), 1000 * (id + random.below(10)));
  });
  assert.deepEqual(rulesOf(events), ["PodTopologySpread"]);
});

Deno.test("the bindings of one zone can be late throughout a run", () => {
  const events = spreadPods(600, 1, new SeededRandom(1)).map((it, at) =>
    bound(it, at * STEP_MICROS + (it.spec.nodeName === "b" ? 500_000 : 0))
  );
  assert.deepEqual(rulesOf(events), []);
});

Deno.test("a machine can stall between two concurrent bindings", () => {
  const events = [..."aabc"].map((zone, id) => bound(pod(id, zone, spread(1)), id < 2 ? id : 9e6));
  assert.deepEqual(rulesOf(events), []);
});

Deno.test("a pod can overtake the chain of pods that it has an affinity to", () => {
  const chain = [
    pod(0, "a", affinity("podAffinity", "y"), "x"),
    pod(1, "a", affinity("podAffinity", "z"), "y"),
    pod(2, "a", {}, "z"),
  ];
  const events = chain.map((it, at) => bound(it, 10 * at));
  assert.deepEqual(rulesOf([...events, node("b", 5)]), []);
  assert.deepEqual(rulesOf(events.slice(0, 2)), ["InterPodAffinity"]);
});

Deno.test("a pod can leave between a decision and its binding, but not long before", () => {
  const friend = pod(0, "a", {}, "y");
  const rulesAfter = (others: number) =>
    rulesOf([
      bound(friend, 0),
      { kind: "ended", pod: friend, atMicros: 1 },
      ...Array.from({ length: others }, (_, at) => bound(pod(2 + at, "b", {}), at * STEP_MICROS)),
      bound(pod(1, "a", affinity("podAffinity", "y")), others * STEP_MICROS + 2),
    ]);
  assert.deepEqual(rulesAfter(5), []);
  assert.deepEqual(rulesAfter(200), ["InterPodAffinity"]);
});

Deno.test("a scheduler that ignores a rule is caught, although its bindings are concurrent", () => {
  const random = new SeededRandom(1);
  const rulesFor = (spec: object, zoneOf: (id: number) => number) => {
    const pods = Array.from({ length: 600 }, (_, id) => pod(id, ZONES[zoneOf(id)], spec));
    return rulesOf(delayed(pods, random));
  };
  const anyZone = () => random.below(3);
  assert.deepEqual(rulesFor(spread(1), anyZone), ["PodTopologySpread"]);
  // The zones are even in the end.
  assert.deepEqual(rulesFor(spread(5), (id) => Math.floor(id / 200)), ["PodTopologySpread"]);
  assert.deepEqual(rulesFor(affinity("podAffinity", "x"), anyZone), ["InterPodAffinity"]);
  assert.deepEqual(rulesFor(affinity("podAntiAffinity", "x"), anyZone), ["InterPodAffinity"]);
});

Deno.test("a pod that ends later does not excuse a broken anti-affinity", () => {
  const [first, second] = [0, 1].map((id) => pod(id, "a", affinity("podAntiAffinity", "x")));
  const ended: HistoryEvent = { kind: "ended", pod: first, atMicros: 2 };
  assert.deepEqual(rulesOf([bound(first, 0), bound(second, 1), ended]), ["InterPodAffinity"]);
});
