/**
 * Long searches for devices through the API server: how long they hold the thread, and whom they
 * delay. Time passes only while selectors are evaluated.
 */
import assert from "node:assert/strict";
import type { SchedulerConfig } from "../../../scheduler/mod.ts";
import { makeClaim, makeClass, makePod, makeSlice } from "../../../tests/fakes/device_objects.ts";
import {
  PODS,
  schedulingTest,
  type SchedulingWorld,
} from "../../../tests/fakes/scheduling_world.ts";
import { settle } from "../../../tests/fakes/timer.ts";
import type { Clock } from "../../machine/clock.ts";
import { runKubeScheduler } from "../run.ts";

const NODES = 6;
/** Only the last one is selected. */
const DEVICES = [...Array.from({ length: 49 }, (_, i) => `other-${i}`), "gpu"];

/** A scheduler whose work takes time. */
class SlowScheduler {
  workMillis = 0;
  longestMillis = 0;
  readonly #world: SchedulingWorld;

  constructor(world: SchedulingWorld) {
    this.#world = world;
  }

  async start(selectorMillis: number, policy?: string, more: SchedulerConfig = {}): Promise<void> {
    const world = this.#world;
    const clock: Clock = {
      ...world.clock,
      nowMillis: () => world.clock.nowMillis() + this.workMillis,
      after: (delayMillis, action) =>
        world.clock.after(Math.max(1, delayMillis), () => {
          const before = this.workMillis;
          action();
          this.longestMillis = Math.max(this.longestMillis, this.workMillis - before);
        }),
    };
    const matchDevice = ({ name }: { name: string }) => {
      this.workMillis += selectorMillis;
      return name === "gpu";
    };
    // The self-check would repeat each search within the decision.
    const config = { matchDevice, selfCheck: undefined, ...more };
    world.scheduler = await runKubeScheduler({ client: world.client, clock, config, policy });
  }

  /** @returns the names of the bound pods, as soon as there are this many */
  async bound(count: number): Promise<string[]> {
    for (let turn = 0; turn < 200; turn++) {
      const placements = await this.#world.placements();
      if (placements.length >= count) return placements.map((it) => it.split("@")[0]);
      await this.pass(10);
    }
    assert.fail(`fewer than ${count} pods were bound`);
  }

  async pass(millis: number): Promise<void> {
    this.#world.api.clock.advance(millis);
    await settle(2);
  }
}

function slowTest(
  name: string,
  body: (world: SchedulingWorld, slow: SlowScheduler) => Promise<void>,
): void {
  schedulingTest(name, async (world) => {
    await world.scheduler.stop();
    await world.post("/apis/scheduling.k8s.io/v1/priorityclasses", {
      metadata: { name: "high" },
      value: 10,
    });
    await makeClass(world);
    for (let i = 0; i < NODES; i++) {
      await world.node(`n${i}`);
      await makeSlice(world, `n${i}`, DEVICES);
    }
    for (const name of ["a", "b"]) await makeClaim(world, name);
    await body(world, new SlowScheduler(world));
  });
}

for (const kind of ["single pods", "a gang", "a policy"]) {
  slowTest(
    `${kind}: a long search runs in slices, and lets later pods pass after a second`,
    async (world, slow) => {
      await world.post("/apis/scheduling.k8s.io/v1beta1/namespaces/default/podgroups", {
        metadata: { name: "g" },
        spec: { schedulingPolicy: { gang: { minCount: 2 } } },
      });
      const spec = kind === "a gang" ? { schedulingGroup: { podGroupName: "g" } } : {};
      for (const name of ["a", "b"]) await makePod(world, name, name, spec);
      await slow.start(6, kind === "a policy" ? "easy-backfill" : undefined);
      await slow.pass(5);
      await world.pod("later", {}, "100m");
      assert.deepEqual(await slow.bound(1), ["later"]);
      assert(slow.workMillis >= 1000, `${slow.workMillis} ms`);
      assert.deepEqual(await slow.bound(3), ["a", "b", "later"]);
      assert.equal(slow.workMillis, 6 * NODES * DEVICES.length);
      assert(slow.longestMillis <= 24, `${slow.longestMillis} ms`);
    },
  );
}

slowTest("preemption reads the results of a search in slices", async (world, slow) => {
  for (let i = 0; i < NODES; i++) await world.pod(`full-${i}`, { nodeName: `n${i}` }, "1");
  await makePod(world, "a", "a", { priorityClassName: "high" });
  await slow.start(1);
  await world.pass(500);
  assert.match((await world.get(`${PODS}/a`)).status.nominatedNodeName, /^n\d$/);
  assert.equal(slow.longestMillis, 8);
});

slowTest("a policy is called again until new devices have been searched", async (world, slow) => {
  await makePod(world, "a", "a", { nodeSelector: { pool: "new" } });
  await slow.start(6, "fifo");
  await slow.pass(10);
  assert.equal(slow.workMillis, 0);
  await makeSlice(world, "new", DEVICES);
  await world.node("new", "1", { pool: "new" });
  assert.deepEqual(await slow.bound(1), ["a"]);
  assert(slow.longestMillis <= 70, `${slow.longestMillis} ms`);
});

slowTest(
  "a policy's next job with devices waits if searches have used up the call",
  async (world, slow) => {
    for (const name of ["a", "b"]) {
      await makePod(world, name, name, {
        nodeSelector: { pool: name },
      });
    }
    await slow.start(0.75, "easy-backfill");
    await slow.pass(10);
    for (const name of ["a", "b"]) {
      await makeSlice(world, name, DEVICES);
      await world.node(name, "1", { pool: name });
    }
    assert.deepEqual(await slow.bound(2), ["a", "b"]);
    assert.equal(slow.longestMillis, 0.75 * DEVICES.length);
  },
);

slowTest("the clock is read after every decision", async (world, slow) => {
  const plugin = { name: "Slow", prepareFilter: () => (slow.workMillis += 100, null) };
  for (let i = 0; i < 5; i++) await world.pod(`p${i}`);
  await slow.start(0, undefined, {
    shareColumns: false,
    profiles: [{ plugins: [plugin], filters: ["Slow"] }],
  });
  await slow.bound(5);
  // One decision, and the sample of the plugins' durations for the metrics.
  assert.equal(slow.longestMillis, 200);
});

slowTest(
  "a gang is decided in slices, although the cluster changes after each",
  async (world, slow) => {
    const plugin = { name: "Slow", prepareFilter: () => (slow.workMillis += 10, null) };
    await world.post("/apis/scheduling.k8s.io/v1beta1/namespaces/default/podgroups", {
      metadata: { name: "g" },
      spec: { schedulingPolicy: { gang: { minCount: 8 } } },
    });
    for (let i = 0; i < 8; i++) {
      await world.pod(`p${i}`, {
        schedulingGroup: { podGroupName: "g" },
      });
    }
    await slow.start(0, undefined, {
      shareColumns: false,
      profiles: [{ plugins: [plugin], filters: ["Slow"] }],
    });
    for (let i = 0; i < 20; i++) {
      await world.node(`new-${i}`);
      await slow.pass(0);
      await slow.pass(1);
    }
    assert.equal((await world.placements()).length, 8);
    assert.equal(world.scheduler.scheduler.table.nodeCount, NODES + 20);
    assert(slow.longestMillis <= 20, `${slow.longestMillis} ms`);
  },
);
