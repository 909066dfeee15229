/** Tests of what the scheduler does between a decision and the time at which the API shows it. */

import assert from "node:assert/strict";
import { cpus, SmallCluster } from "../tests/support/scheduler/small_cluster.ts";
import { NO_VOLUMES, type NodeTerm, type PodSpecRow } from "./mod.ts";

const GROUP = "default/gang";
const HIGH = { priority: 10 };
const SEEDS = [1, 2, 3, 4, 5];

/** Eight zones of four full nodes; each pod has the name of its node. */
function full(seed: number): SmallCluster {
  const cluster = new SmallCluster(seed);
  for (let i = 0; i < 32; i++) cluster.node(`n${i}`, { zone: `z${i >> 2}` }).pod(`n${i}@n${i}`);
  return cluster;
}

function withGang(cluster: SmallCluster, minCount: number, topologyKey = ""): SmallCluster {
  cluster.scheduler.setGroup(GROUP, { minCount, topologyKey }, 0);
  for (let i = 0; i < minCount; i++) cluster.pod(`g${i}`, HIGH, { group: GROUP });
  cluster.plan();
  return cluster;
}

Deno.test("a gang chooses no more victims before its evictions are visible", () => {
  const cluster = withGang(full(1), 4);
  cluster.scheduler.setGroup(GROUP, { minCount: 4, topologyKey: "" }, 0);
  cluster.scheduler.notify({ resource: "any", label: "" }, 0);
  for (let i = 4; i < 8; i++) cluster.pod(`g${i}`, HIGH, { group: GROUP });
  cluster.plan();
  cluster.terminateVictims().plan();
  assert.equal(cluster.victims.length, 4);
});

Deno.test("a gang keeps its domain while its victims end one by one", () => {
  for (const seed of SEEDS) {
    const cluster = withGang(full(seed), 4, "zone").terminateVictims();
    const bound = [...cluster.victims].map((name) => cluster.remove(name).plan().length);
    assert.deepEqual([bound, cluster.victims.length], [[0, 0, 0, 4], 4]);
  }
});

Deno.test("a gang leaves a domain that can no longer take it", () => {
  const cluster = withGang(full(1), 4, "zone").terminateVictims();
  cluster.scheduler.removeNode(cluster.victims[3], 0);
  cluster.plan();
  assert.equal(cluster.victims.length, 8);
  for (const name of cluster.victims) cluster.remove(name);
  assert.equal(cluster.plan().length, 4);
});

Deno.test("a gang spares a victim if a later one leaves room for two pods", () => {
  const cluster = new SmallCluster().node("a").node("b", {}, 2);
  cluster.pod("small@a").pod("large@b", { requests: cpus(2), priority: 1 });
  assert.deepEqual(withGang(cluster, 2).victims, ["large"]);
  assert.deepEqual(cluster.remove("large").plan(), ["g0@b", "g1@b"]);
});

Deno.test("after an eviction with an error, the same victim wins the tie", () => {
  for (const seed of SEEDS) {
    const cluster = full(seed).pod("high", HIGH);
    cluster.plan();
    cluster.scheduler.evicted("high", false);
    cluster.plan();
    assert.equal(cluster.victims[1], cluster.victims[0]);
  }
});

Deno.test("a late nomination from the API does not replace a newer one", () => {
  const cluster = new SmallCluster().node("a").node("b").pod("vip@a", HIGH).pod("low@b");
  cluster.pod("high", HIGH, { nominatedNode: "a" }).plan();
  cluster.pod("high", HIGH, { nominatedNode: "a" });
  assert.deepEqual([...cluster.scheduler.nominations.keys()], ["b"]);
});

Deno.test("preemption uses start times that arrive after the binding", () => {
  for (const seed of SEEDS) {
    const cluster = full(seed);
    for (let i = 0; i < 32; i++) cluster.pod(`n${i}@n${i}`, {}, { startMs: i === 7 ? 2000 : 1000 });
    cluster.pod("high", HIGH).plan();
    assert.deepEqual(cluster.victims, ["n7"]);
  }
});

/** @param volumes "a1" is on node a, and has one byte; "*1" is reachable from all nodes */
function claiming(keys: readonly string[], volumes: readonly string[]): Partial<PodSpecRow> {
  const termsOf = ([host]: string): NodeTerm[] =>
    host === "*"
      ? []
      : [{ expressions: [{ key: "host", operator: "In", values: [host] }], fields: [] }];
  const volumeBytes = volumes.map((name) => Number(name[1]));
  const waitingClaims = keys.map((key) => ({ key, volumes, volumeBytes, requestBytes: 1 }));
  const waitingTerms = keys.map(() => volumes.map(termsOf));
  return { volumes: { ...NO_VOLUMES, waitingClaims, waitingTerms } };
}

Deno.test("a volume is reserved for one claim, until its binding is rejected", () => {
  for (const volumes of [["a2", "a1"], ["*2", "*1"]]) {
    const cluster = new SmallCluster().node("a", {}, 9);
    const { choices } = cluster.scheduler.table.volumes;
    for (const name of "pqr") cluster.pod(name, claiming([name], volumes));
    assert.deepEqual(cluster.plan(), ["p@a", "q@a"]);
    assert.deepEqual([..."qp"].map((key) => choices.get(key)?.volume), volumes, "smallest first");
    cluster.scheduler.refuse("p", 61_000);
    assert.deepEqual(cluster.plan(), ["r@a"]);
  }
});

Deno.test("each claim of a pod needs its own volume, and pods with one claim share it", () => {
  for (const seed of SEEDS) {
    const cluster = new SmallCluster(seed).node("a", {}, 9).node("b", {}, 9);
    cluster.pod("db", claiming(["data", "wal"], ["a1", "b1", "b2"]));
    cluster.pod("backup", claiming(["data"], ["a1", "b1", "b2"]));
    assert.deepEqual(cluster.plan(), ["db@b", "backup@b"]);
  }
});

Deno.test("a volume that is being written stays reserved after its pod is deleted", () => {
  const cluster = new SmallCluster().node("a", {}, 9);
  cluster.pod("p", claiming(["p"], ["a1"])).pod("q", claiming(["q"], ["a1"])).plan();
  const release = cluster.scheduler.retain("p");
  assert.deepEqual(cluster.remove("p").plan(), []);
  release(0);
  assert.deepEqual(cluster.plan(), ["q@a"]);
});

Deno.test("two pods don't preempt for the same volume", () => {
  const cluster = new SmallCluster().node("a", {}, 2).pod("one@a").pod("two@a");
  for (const name of "pq") cluster.pod(name, { ...claiming([name], ["a1"]), ...HIGH });
  cluster.plan();
  assert.equal(cluster.victims.length, 1);
});
