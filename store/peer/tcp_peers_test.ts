/** Tests of calls between two members, with timers that never fire. */
import assert from "node:assert/strict";
import { freePort } from "../../tests/free_port.ts";
import type { PeerConnection, PeerHost } from "../interfaces.ts";
import { tcpNetwork } from "./tcp_peers.ts";

function connect(memberId: bigint, url: string, host: Partial<PeerHost>) {
  return tcpNetwork.connect({
    host: { memberId, clusterId: 1n, unreachable() {}, ...host },
    listenUrls: [url],
    tls: null,
    timer: { now: () => 0, after: () => () => {} },
    log() {},
    isRemoved: () => false,
  } as unknown as PeerConnection);
}

Deno.test("a call reaches a member that has restarted, before the next attempt to dial it", async () => {
  const [first, second] = [1, 2].map(() => `http://127.0.0.1:${freePort()}`);
  const [refused, greeted] = [Promise.withResolvers<bigint>(), Promise.withResolvers<void>()];
  const follower = await connect(1n, first, {
    unreachable: refused.resolve,
    respond() {
      greeted.resolve();
      return Promise.resolve(null);
    },
  });
  follower.addPeer(2n, [second]);
  await refused.promise;
  assert.equal(await follower.call(2n, Uint8Array.of(7)), null);

  const leader = await connect(2n, second, {
    respond: (request) => Promise.resolve(request.map((n) => n + 1)),
  });
  try {
    leader.addPeer(1n, [first]);
    const greetings = setInterval(() => leader.call(1n, Uint8Array.of(0)), 10);
    await greeted.promise;
    clearInterval(greetings);
    const responses = await Promise.all([7, 8].map((n) => follower.call(2n, Uint8Array.of(n))));
    assert.deepEqual(responses.map((bytes) => bytes?.[0]), [8, 9]);
  } finally {
    await Promise.all([follower.close(), leader.close()]);
  }
});
