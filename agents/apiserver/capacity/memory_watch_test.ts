/** Tests of when memory counts as short, and of how often the garbage is collected. */
import assert from "node:assert/strict";
import { MemoryWatch } from "./memory_watch.ts";

/** A process with a limit of 100, whose collections take a second. */
function open() {
  const world = { live: 0, cache: 0, garbage: 0, millis: 0, collections: 0 };
  const watch = new MemoryWatch({
    memory: {
      measure: () => ({
        of: "cgroup",
        usedBytes: world.live + world.cache + world.garbage,
        limitBytes: 100,
      }),
      collect() {
        world.garbage = 0;
        world.millis += 1_000;
        world.collections++;
      },
    },
    nowMillis: () => world.millis,
    shed() {
      world.garbage += world.cache;
      world.cache = 0;
    },
  });
  const run = (seconds: number, change: Partial<typeof world> = {}) => {
    Object.assign(world, change, { collections: 0 });
    for (const end = world.millis + seconds * 1_000; world.millis < end; world.millis += 200) {
      watch.check();
    }
    return watch.shortage?.level;
  };
  return { run, watch, world };
}

Deno.test("garbage doesn't count as a shortage, and no cache is shed for it", () => {
  const { run, world } = open();
  assert.equal(run(600, { live: 30, cache: 10, garbage: 25 }), undefined);
  assert.equal(world.collections, 0);
  assert.equal(run(1, { garbage: 50 }), undefined);
  assert.deepEqual([world.collections, world.cache], [1, 10]);
});

Deno.test("the garbage of a start is collected below the first level, unless the store is small", () => {
  for (const [live, garbage, left] of [[48, 20, 0], [20, 10, 10]]) {
    const { run, watch, world } = open();
    run(1, { live, garbage });
    watch.collectAfterStart();
    assert.equal(world.garbage, left);
  }
});

Deno.test("caches are shed before a write is rejected", () => {
  const { run, world } = open();
  assert.equal(run(1, { live: 50, cache: 35 }), undefined);
  assert.equal(world.cache, 0);
});

Deno.test("a shortage costs few collections, and ends by itself after deletions", () => {
  const { run, world } = open();
  assert.equal(run(1, { live: 72 }), "near");
  assert.equal(run(600), "near");
  assert.ok(world.collections <= 6, `${world.collections}`);
  assert.equal(run(10, { live: 80 }), "full");
  assert.equal(run(600), "full");
  assert.ok(world.collections <= 60, `${world.collections}`);
  assert.equal(run(12, { live: 40, garbage: 40 }), undefined);
});

Deno.test("growth close to the limit is collected without a pause", () => {
  const { run, world } = open();
  run(0.1, { live: 80 });
  assert.equal(run(0.1, { garbage: 8 }), "full");
  assert.equal(world.garbage, 0);
});
