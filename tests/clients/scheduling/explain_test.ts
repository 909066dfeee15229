/**
 * Tests of explanations of pods through the API: the current decision, earlier ones, and compacted
 * revisions.
 */
import assert from "node:assert/strict";
import { explainPod } from "../../../agents/lab/explain/command.ts";
import { schedulingTest, type SchedulingWorld } from "../../fakes/scheduling_world.ts";

async function tell(world: SchedulingWorld, name: string, at = ""): Promise<string> {
  const result = await explainPod(world.client, { namespace: "default", name, at }, "text");
  return result.kind === "text" ? result.text : `problem: ${result.message}`;
}

function diskOf(volumeID: string): object {
  return { volumes: [{ name: "v", awsElasticBlockStore: { volumeID } }] };
}

schedulingTest(
  "a disk is used by one pod per node, and the next pod waits with the reason",
  async (world) => {
    await world.node("n1", "4");
    await world.pod("holder", diskOf("vol-1"));
    await world.pass(1000);
    await world.pod("waiting", diskOf("vol-1"));
    await world.pod("other", diskOf("vol-2"));
    await world.pass(1000);
    assert.deepEqual(await world.placements(), ["holder@n1", "other@n1"]);
    assert.match(
      await world.podMessage("waiting"),
      /^0\/1 nodes are available: 1 node\(s\) had no available disk\./,
    );
    const text = await tell(world, "waiting");
    assert.match(text, /VolumeRestrictions .*"disk aws\/vol-1", it fits on 1 node/);
    assert.match(
      text,
      /Last scheduling message: 0\/1 nodes are available: 1 node\(s\) had no available disk/,
    );

    const url = "/api/v1/namespaces/default/pods/holder";
    await world.api.ask("DELETE", url, { gracePeriodSeconds: 0 });
    await world.pass(12_000);
    assert.deepEqual(await world.placements(), ["other@n1", "waiting@n1"]);
    assert.match(
      await tell(world, "waiting"),
      /The pod is on n1\. This is the state at its binding\.\nn1 wins: it is the only feasible node/,
    );
  },
);

schedulingTest("a decision is explained at a revision, until that is compacted", async (world) => {
  await world.node("n1", "1");
  await world.pod("first", {}, "100m");
  await world.pass(1000);
  const before = world.api.store.revision;
  await world.node("n2", "8");
  await world.pass(1000);
  assert.match(await tell(world, "first"), /at its binding\.\nn1 wins: .*\n1 of 1 nodes/);
  const then = await tell(world, "first", `${before}`);
  assert.match(
    then,
    new RegExp(`revision ${before}\\nThe pod is on n1\\.\\n.*the only feasible node`),
  );
  await world.api.store.compact(world.api.store.revision);
  assert.match(await tell(world, "first"), /This is the present state.*\n.*\n2 of 2 nodes/);
  assert.equal(
    await tell(world, "first", `${before}`),
    `problem: revision ${before} is compacted; choose a later one, or omit --at`,
  );
  assert.match(
    await tell(world, "nobody"),
    /^problem: pods "nobody" not found in namespace "default"$/,
  );
});
