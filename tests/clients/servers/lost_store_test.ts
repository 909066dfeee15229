/** Tests of clusters whose store directory is missing: no empty store replaces it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { configMaps } from "../../../agents/api/resources.ts";
import { freePort } from "../../free_port.ts";
import { balsa, clientOf, makeDataDir, startCluster } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";
import { ServerGroup } from "../../system/servers/group.ts";

const QUIET = ["--cri", "none", "--hollow-nodes", "0"];
const MISSING =
  /has the keys of a cluster, but its data is missing: \S+store; put that directory back/;

systemTest("balsa up without its store does not start another cluster", [], async () => {
  const dataDir = await makeDataDir();
  const port = freePort();
  const cluster = await startCluster({ dataDir, port, flags: QUIET });
  assert.equal(await cluster.stop(), 0);
  const away = join(dataDir, "store-away");
  await Deno.rename(join(dataDir, "store"), away);
  const refused = await balsa("up", "--data-dir", dataDir, "--port", String(port), ...QUIET);
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, MISSING);
  await Deno.rename(away, join(dataDir, "store"));
  assert.equal(await (await startCluster({ dataDir, port, flags: QUIET })).stop(), 0);
  await Deno.remove(dataDir, { recursive: true });
});

systemTest("a server without its store can rejoin only with a token", [], async () => {
  const group = await ServerGroup.create();
  try {
    const first = await group.start("s1");
    const second = await group.join("s2", first);
    await group.join("s3", first);
    const client = await clientOf(first);
    const metadata = { name: "kept", namespace: "default" };
    await client.create(configMaps, { apiVersion: "v1", kind: "ConfigMap", metadata });
    client.close();
    await second.kill();
    await Deno.remove(join(second.dataDir, "store"), { recursive: true });
    await assert.rejects(group.start("s2"), MISSING);
    const again = await group.join("s2", first);
    const reader = await clientOf(again);
    assert.equal((await reader.get(configMaps, metadata)).metadata.name, "kept");
    reader.close();
  } finally {
    await group.close();
  }
});

systemTest("balsa status reports a server that has started another cluster", [], async () => {
  const group = await ServerGroup.create();
  try {
    const first = await group.start("s1");
    const second = await group.join("s2", first);
    await group.join("s3", first);
    await group.lose(second);
    const stranger = await group.start("s2");
    const status = async () => (await balsa("status", "--data-dir", first.dataDir)).stdout;
    assert.match(await status(), /2 of 3 respond[^]*server s2 at \S+ does not respond as a member/);
    await stranger.shows(/trusts another authority; .* join that group again/);
    await group.lose(stranger);
    await group.join("s2", first);
    assert.match(await status(), /3 of 3 respond/);
  } finally {
    await group.close();
  }
});
