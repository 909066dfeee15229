/**
 * Tests of graceful node shutdown: the order of pods, their grace periods, and a cancelled
 * shutdown.
 */
import assert from "node:assert/strict";
import type { Pod } from "../../api/types.ts";
import { ManualClock } from "../../machine/manual_clock.ts";
import type { ShutdownManager } from "./logind.ts";
import { NodeShutdown } from "./node_shutdown.ts";
import { groupPods, shutdownEnding, shutdownPeriods } from "./plan_shutdown.ts";

const CRITICAL = 2_000_000_000;

function pod(name: string, priority?: number, grace = 30): Pod {
  const spec = { containers: [], priority, terminationGracePeriodSeconds: grace };
  return { metadata: { name, uid: name }, spec };
}

const timesCases = [
  ["none", { totalSeconds: 0, criticalSeconds: 0 }, []],
  ["30 s, including 10 s for critical pods", { totalSeconds: 30, criticalSeconds: 10 }, [
    { priority: 0, seconds: 20 },
    { priority: CRITICAL, seconds: 10 },
  ]],
  ["by priority, in any order", {
    totalSeconds: 0,
    criticalSeconds: 0,
    byPriority: [{ priority: 9, seconds: 1 }, { priority: -5, seconds: 2 }],
  }, [{ priority: -5, seconds: 2 }, { priority: 9, seconds: 1 }]],
] as const;

for (const [name, times, expected] of timesCases) {
  Deno.test(`shutdown periods: ${name}`, () => {
    assert.deepEqual(shutdownPeriods({ byPriority: [], ...times }), expected);
  });
}

Deno.test("pods are stopped from low to high priority, in the group with the highest priority that they reach", () => {
  const periods = [0, 100, CRITICAL].map((priority, i) => ({ priority, seconds: i }));
  const pods = [
    pod("driver", CRITICAL + 1_000),
    pod("edge", 100),
    pod("plain"),
    pod("below", -10),
    pod("almost", 99),
  ];
  const groups = groupPods(periods, pods).map((one) => [
    one.seconds,
    ...one.pods.map(({ metadata }) => metadata.name),
  ]);
  assert.deepEqual(groups, [[0, "plain", "below", "almost"], [1, "edge"], [2, "driver"]]);
  // There is no wait for a group without pods.
  assert.equal(groupPods(periods, [pods[0]]).length, 1);
});

Deno.test("a pod's grace period is its own or its group's, whichever is shorter", () => {
  assert.equal(shutdownEnding(pod("a", 0, 5), 20).graceSeconds, 5);
  assert.equal(shutdownEnding(pod("a", 0, 60), 20).graceSeconds, 20);
});

/** A machine that shuts down on request. */
class Machine implements ShutdownManager {
  readonly log: string[] = [];
  delayMillis = 5_000;
  locks = 0;
  #notify: (isShuttingDown: boolean | null) => void = () => {};

  longestDelayMillis = () => Promise.resolve(this.delayMillis);

  extendDelay(millis: number): Promise<void> {
    this.delayMillis = millis;
    return Promise.resolve();
  }

  lock() {
    this.locks++;
    return Promise.resolve({
      release: () => {
        this.locks--;
        return Promise.resolve();
      },
    });
  }

  async *changes(signal: AbortSignal) {
    signal.addEventListener("abort", () => this.#notify(null));
    for (;;) {
      const change = await new Promise<boolean | null>((resolve) => this.#notify = resolve);
      if (change === null) return;
      yield change;
    }
  }

  shutDown(isShuttingDown: boolean): void {
    this.#notify(isShuttingDown);
  }
}

async function withNode(
  run: (world: {
    readonly clock: ManualClock;
    readonly machine: Machine;
    readonly node: NodeShutdown;
    readonly pods: Set<Pod>;
    readonly told: string[];
  }) => Promise<void>,
): Promise<void> {
  const clock = new ManualClock();
  const machine = new Machine();
  const pods = new Set([pod("web"), pod("driver", CRITICAL)]);
  const told: string[] = [];
  const node = new NodeShutdown({
    periods: [{ priority: 0, seconds: 20 }, { priority: CRITICAL, seconds: 10 }],
    manager: machine,
    clock,
    pods: () => [...pods],
    evict: ({ metadata }, { reason }) => void told.push(`${metadata.name} ${reason}`),
    unmount: () => Promise.resolve(void told.push("unmount")),
    onChange: (message) => void told.push(message),
    warn: (_, error) => assert.fail(error),
  });
  node.start();
  await clock.advance(1_000);
  try {
    await run({ clock, machine, node, pods, told });
  } finally {
    await node.stop();
  }
  assert.equal(machine.locks, 0);
}

Deno.test("a shutdown waits for the pods of each group, and continues when they have terminated", () =>
  withNode(async ({ clock, machine, node, pods, told }) => {
    assert.equal(machine.delayMillis, 30_000, "the machine waits as long as pods may need");
    assert.equal(machine.locks, 1);
    assert.equal(node.isUnderWay, false);
    machine.shutDown(true);
    await clock.advance(1_000);
    assert.equal(node.refusal?.reason, "NodeShutdown");
    assert.deepEqual(told, ["Shutdown manager detected shutdown event", "web Terminated"]);
    const [web, driver] = pods;
    pods.delete(web);
    await clock.advance(1_000);
    assert.deepEqual(told.slice(2), ["unmount", "driver Terminated"]);
    assert.equal(machine.locks, 1);
    // It does not end: the machine waits no longer than its group's time.
    await clock.advance(11_000);
    assert.equal(machine.locks, 0);
    assert(pods.has(driver));
  }));

Deno.test("a cancelled shutdown stops no further pods, and the next one is delayed again", () =>
  withNode(async ({ clock, machine, node, told }) => {
    machine.shutDown(true);
    await clock.advance(1_000);
    machine.shutDown(false);
    await clock.advance(60_000);
    assert.equal(node.isUnderWay, false);
    assert.equal(machine.locks, 1);
    assert(!told.includes("driver Terminated"));
    assert(told.includes("Shutdown manager detected shutdown cancellation"));
    machine.shutDown(true);
    await clock.advance(40_000);
    assert(told.includes("driver Terminated"));
    assert.equal(machine.locks, 0);
  }));

Deno.test("a pod that can't be stopped before a shutdown is reported once", async () => {
  const clock = new ManualClock();
  const machine = new Machine();
  const warnings: string[] = [];
  const node = new NodeShutdown({
    periods: [{ priority: 0, seconds: 20 }],
    manager: machine,
    clock,
    pods: () => [pod("web")],
    evict: () => {
      throw new Error("no such pod");
    },
    unmount: () => Promise.resolve(),
    onChange: () => {},
    warn: (message, error) => void warnings.push(`${message}: ${error.message}`),
  });
  node.start();
  await clock.advance(1_000);
  machine.shutDown(true);
  await clock.advance(1_000);
  const message = "failed to end the pods of this node before its shutdown: no such pod";
  assert.deepEqual(warnings, [message]);
  await node.stop();
});

Deno.test("a shutdown is delayed even if the machine keeps a lower limit", async () => {
  const clock = new ManualClock();
  const machine = new Machine();
  machine.extendDelay = () => Promise.resolve();
  const warnings: string[] = [];
  const node = new NodeShutdown({
    periods: [{ priority: 0, seconds: 60 }],
    manager: machine,
    clock,
    pods: () => [],
    evict: () => {},
    unmount: () => Promise.resolve(),
    onChange: () => {},
    warn: (_, error) => void warnings.push(error.message),
  });
  node.start();
  await clock.advance(120_000);
  assert.equal(machine.locks, 1);
  assert.equal(warnings.length, 1);
  assert.match(warnings[0], /waits for 5 s at most, and pods have 60 s/);
  await node.stop();
});
