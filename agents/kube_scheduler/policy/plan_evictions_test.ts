/** Tests of the pods that take the place of stopped ones. */
import assert from "node:assert/strict";
import { Scheduler } from "../../../scheduler/mod.ts";
import type { Pod } from "../../api/types.ts";
import { encodePod, encodeSpec } from "../encode.ts";
import { Evictions } from "./plan_evictions.ts";

function podOf(namespace: string, uid: string): Pod {
  const owner = { apiVersion: "batch/v1", kind: "Job", name: "j", uid: "job", controller: true };
  return {
    metadata: { namespace, name: uid, uid, ownerReferences: [owner] },
    spec: { containers: [] },
  };
}

Deno.test("only a pod of the same namespace takes the place of a stopped one", () => {
  const stopped = podOf("prod", "stopped");
  const row = encodePod(stopped, new Scheduler().templates.intern(encodeSpec(stopped)));
  const evictions = new Evictions();
  evictions.add(stopped, row, "n1", 0);
  assert.equal(evictions.replacedBy(podOf("team", "copy")), undefined);
  assert.equal(evictions.replacedBy(podOf("prod", "next")), "stopped");
});
