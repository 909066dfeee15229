/**
 * The data directory of the first release's `balsa up` (0.1.0) opens whole: under today's,
 * and under `balsa server` after it.
 *
 * testdata/up_9669e59.tar.gz was made with that release's `balsa up --cri none --hollow-nodes 2` and
 * kubectl; `robot.token` is a token of a service account until 2036.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { parse } from "yaml";
import { configMaps, deployments, nodes, pods, secrets } from "../../../agents/api/resources.ts";
import { createHttpsClient } from "../../../agents/client/https.ts";
import { freePort } from "../../free_port.ts";
import { projectRoot } from "../../source_tree.ts";
import { clientOf, HOLLOW, startCluster, type TestCluster } from "../../system/cluster.ts";
import { must } from "../../system/service_network.ts";
import { systemTest } from "../../system/tools.ts";
import { ServerGroup } from "../../system/servers/group.ts";

const SAMPLE = join(projectRoot(), "tests/testdata/up_9669e59.tar.gz");

/** The data for a client of the first release, with its old credentials. */
async function assertWhole(cluster: Pick<TestCluster, "dataDir" | "kubeconfig">): Promise<void> {
  const client = await clientOf(cluster);
  try {
    const place = { namespace: "default" };
    const settings = await client.get(configMaps, { ...place, name: "settings" });
    assert.deepEqual(settings.data, { greeting: "hello" });
    const login = await client.get(secrets, { ...place, name: "login" });
    assert.deepEqual(login.data, { password: btoa("hunter2") });
    const web = await client.get(deployments, { ...place, name: "web" });
    assert.equal(web.status.readyReplicas, 3);
    const { items } = await client.list(pods, place);
    assert.deepEqual(items.map(({ status }) => status.phase), Array(3).fill("Running"));
    assert.equal((await client.list(nodes)).items.length, 2);
  } finally {
    client.close();
  }
  const kubeconfig = await Deno.readTextFile(cluster.kubeconfig);
  const robot = createHttpsClient({
    server: parse(kubeconfig).clusters[0].cluster.server,
    ca: await Deno.readTextFile(join(cluster.dataDir, "pki/ca.crt")),
    token: await Deno.readTextFile(join(cluster.dataDir, "robot.token")),
  });
  // Known, though it may do nothing.
  await assert.rejects(robot.list(nodes), /system:serviceaccount:default:robot/);
  robot.close();
}

systemTest(
  "data of the first release's balsa up is complete under balsa up, then under balsa server",
  [],
  async () => {
    const group = await ServerGroup.create();
    try {
      const dataDir = group.dataDir("old");
      await Deno.mkdir(dataDir, { mode: 0o700 });
      await must(["tar", "-xzf", SAMPLE, "-C", dataDir]);
      const authority = await Deno.readTextFile(join(dataDir, "pki/ca.crt"));
      const flags = [...HOLLOW, "--hollow-nodes", "2"];
      const up = await startCluster({ dataDir, port: freePort(), flags });
      await assertWhole(up);
      assert.equal(await up.stop(), 0);
      await assertWhole(await group.start("old"));
      assert.equal(await Deno.readTextFile(join(dataDir, "pki/ca.crt")), authority);
    } finally {
      await group.close();
    }
  },
);
