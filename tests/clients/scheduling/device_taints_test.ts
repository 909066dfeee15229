/**
 * Tests of device taints: pods without a toleration are not placed on the device, or are evicted
 * from it.
 */
import assert from "node:assert/strict";
import { controllerRows, runControllerManager } from "../../../agents/controller_manager/run.ts";
import {
  CLAIMS,
  given,
  GROUP,
  makeClaim,
  makeClass,
  makePod,
  makeSlice,
} from "../../fakes/device_objects.ts";
import { PODS, schedulingTest } from "../../fakes/scheduling_world.ts";

schedulingTest(
  "pods are evicted from a device with a NoExecute taint, and no others are placed on it",
  async (world) => {
    const ours = ["device-taint-eviction-controller", "garbage-collector-controller"];
    const disabled = controllerRows({}).map(({ name }) => name).filter((it) => !ours.includes(it));
    const { client, clock } = world;
    const controllers = runControllerManager({ client, clock, config: { disabled } });
    try {
      await world.node("n1");
      await makeClass(world);
      await makeSlice(world, "n1", ["g0", "g1"]);
      const stays = { tolerations: [{ operator: "Exists", effect: "NoExecute" }] };
      await makeClaim(world, "a", stays);
      await makeClaim(world, "b");
      for (const name of ["a", "b"]) {
        await makePod(world, name, name);
        await world.pass(1000);
      }
      assert.deepEqual(given(await world.get(`${CLAIMS}/b`)), ["n1/g1"]);
      const slice = await world.get(`${GROUP}/resourceslices/slice-n1`);
      const taints = [{ key: "broken", effect: "NoExecute" }];
      const devices = slice.spec.devices.map((device: object) => ({ ...device, taints }));
      const spec = { ...slice.spec, devices };
      const response = await world.api.ask("PUT", `${GROUP}/resourceslices/slice-n1`, {
        ...slice,
        spec,
      });
      assert.equal(response.status, 200, response.text);
      assert.match(response.json.spec.devices[0].taints[0].timeAdded, /Z$/);
      await world.pass(1000);
      const [kept, evicted] = await Promise.all(["a", "b"].map((it) => world.get(`${PODS}/${it}`)));
      assert.equal(kept.metadata.deletionTimestamp, undefined);
      assert.notEqual(evicted.metadata.deletionTimestamp, undefined);
      const why = evicted.status.conditions.find(({ type }: { type: string }) =>
        type === "DisruptionTarget"
      );
      assert.equal(why.reason, "DeletionByDeviceTaintManager");

      await makeClaim(world, "late");
      await makePod(world, "late", "late");
      await world.pass(1000);
      assert.match(await world.podMessage("late"), /1 cannot allocate all claims/);
    } finally {
      await controllers.stop();
    }
  },
);

schedulingTest(
  "a DeviceTaintRule evicts pods, reports that, and keeps others off its devices until it is deleted",
  async (world) => {
    const { client, clock } = world;
    const config = { controllers: ["device-taint-eviction-controller"] };
    const controllers = runControllerManager({ client, clock, config });
    const rules = `${GROUP}/devicetaintrules`;
    try {
      await world.node("n1");
      await makeClass(world);
      await makeSlice(world, "n1", ["g0", "g1"]);
      for (const name of ["user", "late"]) await makeClaim(world, name);
      await makePod(world, "user", "user");
      await world.pass(1000);
      const spec = { deviceSelector: {}, taint: { key: "repair", effect: "NoExecute" } };
      await world.post(rules, { metadata: { name: "repair" }, spec });
      await world.pass(3000);
      assert.notEqual((await world.get(`${PODS}/user`)).metadata.deletionTimestamp, undefined);
      const [{ reason, message }] = (await world.get(`${rules}/repair`)).status.conditions;
      assert.deepEqual(
        [reason, message],
        ["Completed", "1 pod evicted since starting the controller."],
      );
      const claims = 'resource_claims{admin_access="false",allocated="true",source=""} 1';
      assert.ok(controllers.metrics().includes(`dynamic_resource_allocation_${claims}`));

      await makePod(world, "late", "late");
      await world.pass(1000);
      assert.match(await world.podMessage("late"), /1 cannot allocate all claims/);
      assert.equal((await world.api.ask("DELETE", `${rules}/repair`)).status, 200);
      await world.pass(2000);
      assert.deepEqual(given(await world.get(`${CLAIMS}/late`)), ["n1/g1"]);
    } finally {
      await controllers.stop();
    }
  },
);
