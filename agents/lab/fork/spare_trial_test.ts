/** Tests that a spare trial starts only in a pause, and changes no answer. */
import assert from "node:assert/strict";
import { deployment, dumpOf, node, podSpec, send, withFork } from "../../../tests/fork_objects.ts";
import { until } from "../../../tests/until.ts";
import { nodes, pods } from "../../api/resources.ts";
import { readStored } from "../../apiserver/cache/stored_reading.ts";
import { ManualClock } from "../../machine/manual_clock.ts";
import { Fork } from "./fork.ts";
import { keysOf } from "./image.ts";
import { originOf } from "./read_origin.ts";
import { advise } from "./routes.ts";
import { IDLE_MILLIS, OPEN_MILLIS, SpareTrial } from "./spare_trial.ts";

const CLUSTER = [node("a", 4), node("b", 4), deployment("old", 3, podSpec(1))];
const question = (replicas: number) => (
  { manifests: JSON.stringify(deployment("new", replicas, podSpec(1))) }
);

/** @param run gets the forks that were made of the parent */
function withSpare(
  run: (parent: Fork, spare: SpareTrial, clock: ManualClock, trials: Fork[]) => Promise<void>,
) {
  return withFork(CLUSTER, async (parent) => {
    await parent.advance(10_000);
    const [clock, trials]: [ManualClock, Fork[]] = [new ManualClock(), []];
    const from = parent.from.bind(parent);
    parent.from = (...args) => trials[trials.push(from(...args)) - 1];
    const spare = new SpareTrial(clock);
    spare.plan(parent);
    await run(parent, spare, clock, trials);
    await spare.discard(parent);
    assert.equal(clock.pending, 0);
    for (const trial of trials) await assert.rejects(trial.image(), /the fork was discarded/);
  });
}

Deno.test("answers with a spare trial equal those without one", () =>
  withSpare(async (parent, spare, clock, trials) => {
    for (const [topic, replicas] of [["fit", 5], ["fit", 6], ["apply", 5], ["apply", 6]] as const) {
      const expected = await advise(parent, topic, question(replicas));
      const count = trials.length;
      await clock.advance(replicas === 5 ? OPEN_MILLIS : IDLE_MILLIS);
      assert.equal(trials.length, count + 1);
      assert.deepEqual(await advise(parent, topic, question(replicas), { spare }), expected);
      assert.equal(trials.length, count + 1, "the question has used the spare");
    }
    await clock.advance(IDLE_MILLIS);
  }));

Deno.test("a new fork decodes its objects in advance, but not during a request", () =>
  withFork(CLUSTER, async (first) => {
    await first.advance(10_000);
    const origin = originOf(await dumpOf(first, nodes, pods), "dump");
    const parent = new Fork(origin, origin.image, first.pkiDirectory);
    await parent.open();
    const clock = new ManualClock();
    const spare = new SpareTrial(clock);
    // The start of its API server would decode the pods, too.
    parent.from = () => assert.fail("no spare in this test");
    // Only a pod that is decoded already can be read after its bytes were erased.
    const [before, after] = keysOf(parent.entries, pods).map((key) => {
      const { value, modRevision } = parent.entries.get(key)!;
      return () => readStored(key, value.fill(0), modRevision) !== null;
    });
    spare.prepare(parent);
    await spare.during(() => clock.advance(OPEN_MILLIS));
    assert.equal(before(), false);
    await clock.advance(OPEN_MILLIS);
    assert.equal(after(), true);
    await spare.discard(parent);
    assert.equal(clock.pending, 0);
    await parent.close();
  }));

Deno.test("a spare trial is not used after its parent has changed", () =>
  withSpare(async (parent, spare, clock) => {
    await clock.advance(IDLE_MILLIS);
    await send(parent, "PATCH", "/api/v1/nodes/a", { spec: { unschedulable: true } });
    const answer = await advise(parent, "fit", question(5), { spare });
    assert.deepEqual(answer, await advise(parent, "fit", question(5)));
    assert.match(JSON.stringify(answer), /unschedulable/);

    await clock.advance(IDLE_MILLIS);
    await parent.advance(1);
    const trial = await spare.take(parent, await parent.image());
    assert.equal(trial.nowMillis, parent.nowMillis);
    await trial.close();
  }));

Deno.test("a spare trial is not used for another fork", () =>
  withSpare(async (parent, spare, clock, trials) => {
    await clock.advance(IDLE_MILLIS);
    const other = new Fork(parent.origin, await parent.image(), parent.pkiDirectory);
    const trial = await spare.take(other, other.start);
    assert.deepEqual(trials.map((it) => it === trial), [false]);
  }));

Deno.test("no spare trial starts during a request, or shortly after it", () =>
  withSpare(async (_parent, spare, clock, trials) => {
    await spare.during(() => clock.advance(10 * IDLE_MILLIS));
    await clock.advance(OPEN_MILLIS - 1);
    assert.equal(trials.length, 0);
    await clock.advance(1);
    assert.equal(trials.length, 1);
    let starts = 0;
    trials[0].advance = () => Promise.resolve(void starts++);
    await clock.advance(IDLE_MILLIS - OPEN_MILLIS - 1);
    assert.equal(starts, 0, "the components wait for a longer pause");
    await clock.advance(1);
    await until(() => starts === 1);
    await spare.during(() => Promise.resolve());
    await clock.advance(IDLE_MILLIS);
    assert.equal(trials.length, 1, "only a question asks for the next one");
  }));
