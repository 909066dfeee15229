/** Batches that were sent to a former leader, or that wait for a leader. */
import { deepEqual, equal } from "node:assert/strict";
import { COMMAND } from "../mvcc/command.ts";
import { Proposals } from "./proposals.ts";

Deno.test("a batch that went to a former leader is proposed again in the next term", () => {
  const proposals = new Proposals({ memberId: 1n, firstId: 1, deadline: () => 1_000 });
  proposals.add(COMMAND.put, new Uint8Array(3), undefined, () => {});
  proposals.wait(proposals.take()!, 2);
  proposals.proposeAgain(2);
  equal(proposals.hasQueued, false, "its term is not over");
  proposals.proposeAgain(3);
  equal(proposals.hasQueued, true);
});

Deno.test("a command that waits for a leader does not expire with a much older one", () => {
  let now = 0;
  const proposals = new Proposals({ memberId: 1n, firstId: 1, deadline: () => now + 7_000 });
  const expired: number[] = [];
  for (; now <= 7_500; now += 100) {
    const arrival = now;
    proposals.expire(now, { kind: "noLeader" });
    if (now % 1_000 !== 0) continue;
    proposals.add(COMMAND.put, new Uint8Array(3), undefined, () => expired.push(arrival));
  }
  deepEqual(expired, [0]);
});
