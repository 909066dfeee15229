/** Tests of the servers that a change of the cluster waits for. */
import assert from "node:assert/strict";
import { unconfirmedServers } from "./plan_confirmation.ts";

Deno.test("every server confirms for itself", () => {
  const members = [{ id: "a", name: "one" }, { id: "b", name: "two" }];
  assert.deepEqual(unconfirmedServers(members, ["a/x", "b/y"]), []);
  assert.deepEqual(unconfirmedServers(members, ["a/x", "a/y", "c/z"]), ["two"]);
  const leases = [{ id: "x", name: "one" }, { id: "y", name: "two" }];
  assert.deepEqual(unconfirmedServers(leases, ["a/y"]), ["one"]);
  assert.deepEqual(unconfirmedServers([], []), ["any server"]);
});
