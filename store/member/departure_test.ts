/** Tests of the advice with which a member that has removed itself exits. */
import assert from "node:assert/strict";
import { FakeDisk } from "../../tests/fakes/disk.ts";
import { freePorts, NAMES, optionsOf } from "../../tests/support/store_members.ts";
import { until } from "../../tests/until.ts";
import { denoDeps } from "../deno_runtime.ts";
import type { PeerNetwork } from "../interfaces.ts";
import { tcpNetwork } from "../peer/tcp_peers.ts";
import { openMember } from "./open.ts";

Deno.test("a member whose removal is not confirmed advises to keep its directory", async () => {
  const ports = freePorts(3);
  let isCut = false;
  const network: PeerNetwork = {
    connect: (options) => tcpNetwork.connect(options),
    describe: (...request) => isCut ? Promise.resolve(null) : tcpNetwork.describe(...request),
  };
  const members = await Promise.all(NAMES.map((name) => {
    const options = { ...optionsOf(name, ports), strictReconfigCheck: false };
    return openMember(options, { ...denoDeps(), disk: new FakeDisk(), log: () => {}, network });
  }));
  try {
    await until(() => members.every(({ member }) => member.isServing));
    isCut = true;
    const [{ cluster, member }] = members;
    await until(async () => {
      await cluster.change({ ask: "memberRemove", id: member.id.toString(16) });
      return member.membership.isRemoved(member.id);
    });
    const { kind, message } = await member.failed;
    assert.equal(kind, "removed");
    assert.match(message, /keep \/data until they have a quorum.*start this member once more/);
  } finally {
    await Promise.all(members.map((one) => one.close()));
  }
});
