/** Tests of the runner with more objects than it can handle in one turn. */
import assert from "node:assert/strict";
import { FakeCluster } from "../../tests/fakes/scheduler_cluster.ts";
import type { KubeObject } from "../api/meta.ts";
import type { Client } from "../client/client.ts";
import { type Clock, sleep } from "../machine/clock.ts";
import { ManualClock } from "../machine/manual_clock.ts";
import { MAX_UNWRITTEN_EVENTS, runKubeScheduler } from "./run.ts";

function addNodes(cluster: FakeCluster, count: number, pods: number): void {
  const status = { allocatable: { cpu: "4", memory: "8Gi", pods: String(pods) } };
  for (let i = 0; i < count; i++) cluster.put("nodes", { metadata: { name: `n${i}` }, status });
}

const CONTAINERS = [{ name: "c" }];

function pod(name: string, nodeName = ""): KubeObject {
  const metadata = { namespace: "default", name, uid: name };
  return { metadata, spec: { containers: CONTAINERS, nodeName } };
}

Deno.test("a start adds nodes and pods in slices, and decides only when it has all", async () => {
  const cluster = new FakeCluster();
  const count = 3000;
  addNodes(cluster, count, 1);
  cluster.put("pods", pod("pending"));
  for (let i = 0; i < count; i++) if (i !== 1234) cluster.put("pods", pod(`p${i}`, `n${i}`));
  const manual = new ManualClock();
  // The handlers read the clock for each object, so each of them takes a tenth of a millisecond.
  let workMillis = 0;
  let longestMillis = 0;
  const clock: Clock = {
    nowMillis: () => manual.nowMillis() + (workMillis += 0.1),
    after: (delayMillis, action) => manual.after(Math.max(1, delayMillis), action),
    every: (intervalMillis, action) => manual.every(intervalMillis, action),
    random: () => manual.random(),
  };
  const starting = runKubeScheduler({ client: cluster.client, clock });
  for (let turn = 0; turn < 100; turn++) {
    const before = workMillis;
    await manual.advance(turn === 0 ? 0 : 1);
    longestMillis = Math.max(longestMillis, workMillis - before);
  }
  assert(workMillis > 600 && longestMillis < 200, `${longestMillis} of ${workMillis} ms`);
  assert.equal(cluster.pod("pending").spec.nodeName, "n1234");
  await (await starting).stop();
});

/** Starts a scheduler with pending pods, each of whose Events takes this long to write. */
async function startBurst(pods: number, eventMillis: number) {
  const cluster = new FakeCluster();
  const clock = new ManualClock();
  addNodes(cluster, 100, pods);
  for (let i = 0; i < pods; i++) cluster.put("pods", pod(`p${i}`));
  const { client } = cluster;
  const create: Client["create"] = (resource, object) =>
    sleep(clock, eventMillis).then(() => client.create(resource, object));
  const starting = runKubeScheduler({ client: { ...client, create }, clock });
  await clock.advance(0);
  return { cluster, clock, runner: await starting };
}

Deno.test("a burst of bindings drops none of their slower Events", async () => {
  const count = 3 * MAX_UNWRITTEN_EVENTS;
  const { cluster, clock, runner } = await startBurst(count, 100);
  await clock.advance(20_000);
  assert.equal(cluster.events.length, count);
  await runner.stop();
});

Deno.test("Events that are not accepted slow the scheduler down, but don't stop it", async () => {
  const count = MAX_UNWRITTEN_EVENTS + 2000;
  const { clock, runner } = await startBurst(count, 3_600_000);
  const { table } = runner.scheduler;
  assert(table.placedCount >= MAX_UNWRITTEN_EVENTS && table.placedCount < count);
  await clock.advance(5000);
  assert.equal(table.placedCount, count);
  const stopped = runner.stop();
  await clock.advance(5000);
  await stopped;
});
