/** Tests of the tasks that run beside the main thread. */
import assert from "node:assert/strict";
import { deployment, node, podSpec, withFork } from "../../../tests/fork_objects.ts";
import { defaultProfileOf } from "../fork/earlier_balance.ts";
import { Fork } from "../fork/fork.ts";
import { openSecondThread } from "./second_thread.ts";

const CLUSTER = [node("a", 4), node("b", 2), node("c", 2), deployment("web", 3, podSpec(1.5))];

Deno.test("a task has the same result in a second thread, also with the scores of 1.34", () =>
  withFork(CLUSTER, async (first) => {
    await first.advance(10_000);
    const origin = { ...first.origin, scheduler: { profiles: [defaultProfileOf("v1.34.3")] } };
    const fork = new Fork(origin, await first.image(), first.pkiDirectory);
    const run = async (isLarge: boolean, input: string[]) => {
      await using thread = await openSecondThread(fork, isLarge);
      const [first, rest] = [input.slice(0, 1), input.slice(1)]
        .map((nodes) => thread.start("drainEach", nodes));
      const later = await rest();
      return new Map([...await first(), ...later]);
    };
    const verdicts = await run(true, ["a", "b", "c"]);
    assert.deepEqual(verdicts, await run(false, ["a", "b", "c"]));
    assert.deepEqual([...verdicts.values()].map((it) => it.blockers.length > 0), [
      true,
      false,
      false,
    ]);
    await assert.rejects(run(true, ["unknown"]), /not found/);
  }));
