/**
 * Tests of which membership changes are safe, given how many voters have started, respond and are
 * stable.
 */
import { deepEqual, equal } from "node:assert/strict";
import { Contacts } from "./contacts.ts";
import { refuseAdd, refusePromote, refuseRemove, type VoterHealth } from "./reconfiguration.ts";

/** One letter a voter: Stable, just Back, Down, Never started. */
function voters(states: string): VoterHealth[] {
  return [...states].map((state, i) => ({
    id: BigInt(i + 1),
    isStarted: state !== "N",
    isActive: state === "S" || state === "B",
    isStable: state === "S",
  }));
}

Deno.test("a member is added only if there is a quorum without it", () => {
  const rows = [
    ["S", null, null],
    ["SS", null, null],
    ["SB", "unhealthy", "unhealthy"],
    ["SD", "unhealthy", "unhealthy"],
    ["SN", "notEnoughStarted", "unhealthy"],
    ["SSS", null, null],
    ["SSD", "unhealthy", "unhealthy"],
    ["SSN", "notEnoughStarted", "unhealthy"],
    ["SSSSD", null, null],
    ["SSSDD", "unhealthy", "unhealthy"],
  ] as const;
  for (const [states, voter, learner] of rows) {
    const found = [refuseAdd(voters(states), false), refuseAdd(voters(states), true)];
    deepEqual(found, [voter, learner], states);
  }
});

Deno.test("a member is removed only if the others keep a quorum", () => {
  const rows = [
    ["S", 1n, "notEnoughStarted"],
    ["SS", 2n, null],
    ["SD", 1n, "unhealthy"],
    ["SD", 2n, null],
    ["SN", 1n, "notEnoughStarted"],
    ["SN", 2n, null],
    ["SSS", 1n, null],
    ["SSD", 3n, null],
    ["SSD", 2n, "unhealthy"],
    ["SSB", 2n, "unhealthy"],
    ["SSN", 2n, "notEnoughStarted"],
    ["SSSDD", 2n, "unhealthy"],
    ["SSSDD", 5n, null],
    ["SSD", 99n, null],
  ] as const;
  for (const [states, id, expected] of rows) {
    equal(refuseRemove(voters(states), id), expected, `${states} without ${id}`);
  }
});

Deno.test("a learner is promoted only if enough members have started", () => {
  equal(refusePromote(voters("S")), null);
  equal(refusePromote(voters("SN")), null);
  equal(refusePromote(voters("SNN")), "notEnoughStarted");
});

Deno.test("a leader tracks since when each member has been responsive", () => {
  const contacts = new Contacts(1_000, 100);
  equal(contacts.activeSince(2n, 1_000), null);
  contacts.received(2n, 1_050);
  contacts.received(3n, 1_500);
  equal(contacts.activeSince(2n, 1_100), -Infinity, "it answered the new leader at once");
  equal(contacts.activeSince(3n, 1_550), 1_500);
  contacts.received(3n, 1_590);
  equal(contacts.activeSince(3n, 1_650), 1_500);
  equal(contacts.activeSince(2n, 1_200), null, "silent for too long");
  contacts.received(2n, 1_700);
  equal(contacts.activeSince(2n, 1_700), 1_700);
  contacts.lost(2n);
  equal(contacts.activeSince(2n, 1_701), null, "its connection broke");
  contacts.received(2n, 1_702);
  equal(contacts.activeSince(2n, 1_702), 1_702);
});
