/** Tests of the servers that a change of the cluster waits for. */
import assert from "node:assert/strict";
import { unconfirmedServers } from "./plan_confirmation.ts";

Deno.test("every server confirms for itself; those of earlier releases are counted", () => {
  const members = [{ id: "a", name: "one" }, { id: "b", name: "two" }];
  assert.deepEqual(unconfirmedServers(members, ["a/x", "b/y"]), []);
  assert.deepEqual(unconfirmedServers(members, ["a/x", "a/y", "c/z"]), ["two"]);
  assert.deepEqual(unconfirmedServers(members, ["a/x", "random"]), []);
  assert.deepEqual(unconfirmedServers(members, ["random"]), ["one", "two"]);
  const leases = [{ id: "x", name: "one" }, { id: "y", name: "two" }];
  assert.deepEqual(unconfirmedServers(leases, ["a/y"]), ["one"]);
  assert.deepEqual(unconfirmedServers([], []), ["any server"]);
});
