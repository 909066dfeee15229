/**
 * Tests of a cluster of several servers: servers are added, removed and lost, and its data is kept.
 */
import assert from "node:assert/strict";
import { LEAVES_SERVER_PODS } from "../../../agents/api/kinds/pod/server_pods.ts";
import { balsa, Kubectl } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";
import { ServerGroup, type TestServer } from "../../system/servers/group.ts";
import { assertHolds, Writer } from "../../system/servers/writer.ts";

/** A server's machine, as its kubelet registers it. */
const nodeOf = ({ name }: TestServer) => `apiVersion: v1
kind: Node
metadata: {name: ${name}, annotations: {${LEAVES_SERVER_PODS}: "true"}}
status: {conditions: [{type: Ready, status: "True"}]}
`;

const LIST_PODS = "get pods -n kube-system -l tier=control-plane --no-headers";

/** The components of a server show as pods, whose logs another server gets from it. */
async function assertShown(server: TestServer, other: TestServer): Promise<void> {
  const kubectl = new Kubectl("kubectl-1.36", other);
  await kubectl.ok("create -f -", nodeOf(server));
  const shown = await kubectl.until(
    LIST_PODS,
    (text) => text.match(/ 1\/1 +Running /g)?.length === 4,
  );
  assert.deepEqual(
    shown.match(/^\S+/gm),
    ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
      .map((component) => `${component}-${server.name}`),
  );
  const place = `-n kube-system kube-apiserver-${server.name}`;
  const port = /API server +https:\S+:(\d+)/.exec(server.printed())![1];
  assert.match(await kubectl.ok(`logs ${place}`), RegExp(`serving at https://\\S+:${port}`));
  assert.match(await kubectl.refused(`logs ${place} --previous`), /previous .* not found/);
}

const FIRST = "from one to three servers under writes; a dead one is replaced";

systemTest(FIRST, ["kubectl-1.36"], async () => {
  const group = await ServerGroup.create();
  try {
    const one = await group.start("one");
    const growing = new Writer(one);
    const two = await group.join("two", one);
    const three = await group.join("three", two);
    assert.equal((await group.run(one, "member", "list")).match(/ member /g)?.length, 3);
    await assertHolds(three, await growing.stop());
    await assertShown(three, one);
    const surviving = new Writer(two);
    await surviving.more(10);
    await group.lose(one);
    await surviving.more(10);
    const again = await group.join("one", three);
    const written = [...growing.acknowledged, ...await surviving.stop()];
    await assertHolds(again, written);
    await group.run(two, "member", "remove", "three");
    assert.doesNotMatch(await group.run(two, "member", "list"), /three/);
    assert.equal(await new Kubectl("kubectl-1.36", two).ok(LIST_PODS), "");
  } finally {
    await group.close();
  }
});

systemTest("a cluster can continue with the data of one server of three", [], async () => {
  const group = await ServerGroup.create();
  try {
    const one = await group.start("one");
    const two = await group.join("two", one);
    const three = await group.join("three", one);
    const writer = new Writer(three);
    await writer.more(20);
    const written = await writer.stop();
    await group.lose(one);
    await group.lose(two);
    const { code, stderr } = await balsa("status", "--once", "--data-dir", three.dataDir);
    assert.equal(code, 1);
    assert.match(
      stderr,
      /2 of 3 servers do not respond, .*: one at .*, two at .*member reset --help/,
    );
    assert.doesNotMatch(three.printed(), /rejected a client connection/);
    const { dataDir } = three;
    const saved = await balsa("snapshot", "save", "--data-dir", dataDir);
    assert.equal(saved.code, 1, saved.stdout);
    assert.match(saved.stderr, /no quorum of the store responds .* data can be old/);
    await group.stop(three);
    const up = await balsa("up", "--data-dir", dataDir, "--cri", "none");
    assert.match(up.stderr, /one of 3 servers; start it with balsa server; .* balsa member reset/);
    await group.run(three, "member", "reset");
    const alone = await group.start("three");
    await assertHolds(alone, written);
    await assertHolds(await group.join("one", alone), written);
  } finally {
    await group.close();
  }
});
