/** Tests of the connections of a member that clients should not use. */
import assert from "node:assert/strict";
import { FakeMember } from "../../tests/fakes/etcd_member.ts";
import { until } from "../../tests/until.ts";
import { GrpcChannel } from "../base/grpc/client.ts";
import { denoDeps } from "../deno_runtime.ts";
import { serveEtcd } from "./serve.ts";

const deps = { ...denoDeps(), log: () => {} };

function connect(address: string, waitsForSettings: boolean): Promise<GrpcChannel> {
  const { now, after } = deps.timer;
  const options = { address, now, after, waitsForSettings, connectTimeoutMillis: 30_000 };
  return GrpcChannel.connect(options);
}

async function readStatus(channel: GrpcChannel): Promise<string> {
  return (await channel.unary("/etcdserverpb.Maintenance/Status", new Uint8Array(0))).kind;
}

Deno.test({
  name: "an unavailable member withholds its SETTINGS on TCP, unless a request arrives",
  sanitizeOps: false,
  sanitizeResources: false,
}, async () => {
  await using stack = new AsyncDisposableStack();
  const directory = await Deno.makeTempDir();
  stack.defer(() => Deno.remove(directory, { recursive: true }));
  const member = Object.assign(new FakeMember(), { isAvailable: false });
  const listenClientUrls = ["http://127.0.0.1:0", `unix://${directory}/socket`];
  const serving = await serveEtcd({ listenClientUrls }, member, deps);
  stack.defer(() => serving.close(0));
  const address = `127.0.0.1:${serving.ports[0]}`;

  let isConnected = false;
  const waiting = connect(address, true).finally(() => isConnected = true);
  const local = await connect(`unix:${directory}/socket`, true);
  const direct = await connect(address, false);
  assert.deepEqual([await readStatus(direct), await readStatus(local)], ["message", "message"]);
  assert.equal(isConnected, false);
  member.setAvailable(true);
  const channel = await waiting;
  assert.equal(await readStatus(channel), "message");

  member.setAvailable(false);
  await until(() => !channel.usable && !direct.usable);
  assert.equal(await readStatus(local), "message");
});
