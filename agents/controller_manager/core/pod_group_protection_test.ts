/** Tests of the protection of PodGroups that pods use. */
import assert from "node:assert/strict";
import { ObjectWorld } from "../../../tests/fakes/object_world.ts";
import { podGroups, pods } from "../../api/resources.ts";
import { podGroupProtectionController as row } from "./plan_pod_group_protection.ts";

Deno.test("a deleted PodGroup keeps its finalizer until its last pod has terminated", async () => {
  const world = new ObjectWorld([row]);
  const finalizers = ["other", "scheduling.k8s.io/podgroup-protection"];
  const place = { namespace: "n", name: "g" };
  const group = world.create(podGroups, { metadata: { ...place, finalizers } });
  const afterPlan = async () => {
    await world.run(row, "n/g");
    return world.view.get(podGroups, place)!.metadata.finalizers;
  };
  assert.deepEqual(await afterPlan(), finalizers);
  const [member] = [["n", "g"], ["n", "h"], ["m", "g"]].map(([namespace, podGroupName]) =>
    world.create(pods, {
      metadata: { namespace, name: podGroupName },
      spec: { schedulingGroup: { podGroupName } },
    })
  );
  const keys = () => row.watches[1].keysOf!(member, world.view);
  assert.deepEqual(keys(), []);
  world.delete(podGroups, group, true);
  assert.deepEqual([keys(), await afterPlan()], [["n/g"], finalizers]);
  world.change(pods, member, { status: { phase: "Failed" } });
  assert.deepEqual(await afterPlan(), ["other"]);
});
