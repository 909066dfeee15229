/** Pods that wait for devices: those with equal claims share a line of the queue. */
import assert from "node:assert/strict";
import {
  ask,
  byAttribute,
  claim,
  device,
  deviceClass,
  nodeNamed,
  slice,
} from "../../tests/support/scheduler/devices.ts";
import { selfCheck } from "../../tests/support/scheduler/small_cluster.ts";
import { type ClaimRow, EMPTY_POD, EMPTY_SPEC, NO_DEVICES, Scheduler } from "../mod.ts";

/** A node with three devices, and 50 pods that each request two. */
function backlog() {
  const scheduler = new Scheduler({ matchDevice: byAttribute, selfCheck });
  const { devices, templates } = scheduler;
  scheduler.setNode({ ...nodeNamed("n1"), allowedPods: 99 }, 0);
  devices.setClass("gpu", deviceClass("gpu"));
  devices.setSlice(slice(["a", "b", "c"].map((name) => device(name))));
  const setClaim = (row: ClaimRow) =>
    scheduler.notify({ resource: "claim", key: row.key, freed: devices.setClaim(row.key, row) }, 0);
  const submit = (uid: string, count: number) => {
    setClaim(claim(uid, [ask("r", { count })]));
    const template = templates.intern({
      ...EMPTY_SPEC,
      devices: { ...NO_DEVICES, claims: [`default/${uid}`] },
    });
    scheduler.setPending({ ...EMPTY_POD, uid, name: uid, template }, "default-scheduler", 0);
  };
  const attempts = () => scheduler.plan(0, Infinity).map((it) => `${it.kind} ${it.entry.pod.uid}`);
  for (let i = 0; i < 50; i++) submit(`p${i}`, 2);
  assert.equal(attempts().length, 50);
  return { scheduler, setClaim, submit, attempts };
}

Deno.test("freed devices cost one failed attempt for each kind of claim", () => {
  const { scheduler, submit, attempts } = backlog();
  submit("large", 3);
  attempts();
  scheduler.removePod("p0", 0);
  assert.deepEqual(attempts(), ["bind p1", "reject p2", "reject large"]);
});

Deno.test("a pod leaves its line if its own claim changes", () => {
  const { setClaim, attempts } = backlog();
  setClaim(claim("p20", [ask("r")], { uid: "replaced" }));
  assert.deepEqual(attempts(), ["bind p20"]);
  setClaim(claim("p30", [ask("r", { count: 2 })], { allocation: { devices: [], terms: null } }));
  assert.deepEqual(attempts(), ["bind p30"]);
});
