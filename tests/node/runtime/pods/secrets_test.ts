/**
 * Tests that Secrets and tokens stay off the node's disk, and that containers can't write to the
 * volumes that the kubelet fills; also after an upgrade and a reboot.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePort } from "../../../free_port.ts";
import { TIMEOUT, until } from "../../../until.ts";
import { balsaInside, Kubectl, makeDataDir, run, startCluster } from "../../../system/cluster.ts";
import { mountsBelow } from "../../../system/runtime/directory.ts";
import { cutPower } from "../../../system/runtime/power_cut.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
} from "../../../system/runtime/start.ts";
import { systemTest } from "../../../system/tools.ts";

const SECRET = "example-secret-text";
const SECRET_VOLUME = "volumes/kubernetes.io~secret/secret";
const TOKEN_DIRECTORY = "/var/run/secrets/kubernetes.io/serviceaccount";

function podOf(name: string, command = "sleep 3600", restartPolicy = "Always"): string {
  return `apiVersion: v1
kind: Pod
metadata: {name: ${name}}
spec:
  terminationGracePeriodSeconds: 1
  restartPolicy: ${restartPolicy}
  volumes:
  - {name: secret, secret: {secretName: login}}
  - {name: settings, configMap: {name: settings}}
  - {name: projected, projected: {sources: [{secret: {name: login}}]}}
  - {name: self, downwardAPI: {items: [{path: name, fieldRef: {fieldPath: metadata.name}}]}}
  - {name: scratch, emptyDir: {}}
  containers:
  - name: c
    image: ${TEST_IMAGE}
    command: [sh, -c, "${command}"]
    volumeMounts:
    - {name: secret, mountPath: /secret}
    - {name: secret, mountPath: /word, subPath: word}
    - {name: settings, mountPath: /settings}
    - {name: projected, mountPath: /projected}
    - {name: self, mountPath: /self}
    - {name: scratch, mountPath: /settings/inner/scratch}
`;
}

/** A node whose kubelet is restarted by the steps. */
class Node {
  constructor(readonly kubectl: Kubectl, readonly root: string) {}

  async start(name: string): Promise<void> {
    await this.kubectl.ok("apply -f -", podOf(name));
    await this.kubectl.ok(`wait --for=condition=Ready pod/${name} ${TIMEOUT}`);
  }

  async directoryOf(name: string): Promise<string> {
    const uid = await this.kubectl.ok(`get pod ${name} -o jsonpath={.metadata.uid}`);
    return join(this.root, "pods", uid);
  }

  /** Files with the Secret or a token, also those that a mount hides. */
  async onDisk(name: string): Promise<string[]> {
    const script = 'mount --bind "$0" /mnt && grep -rlE "$1|^eyJ" /mnt';
    const args = ["--mount", "sh", "-c", script, await this.directoryOf(name), SECRET];
    const { stderr, stdout } = await run("unshare", args);
    assert.equal(stderr, "");
    return stdout.split("\n").filter(Boolean);
  }

  async shows(name: string, path: string, text: string): Promise<void> {
    await this.kubectl.until(`exec ${name} -- cat ${path}`, (found) => found.trim() === text);
  }
}

systemTest(
  "Secrets stay in memory, and volumes that the kubelet writes are read-only",
  ["kubectl-1.36", ...RUNTIME_NEEDS],
  async (test) => {
    await using cleanup = new AsyncDisposableStack();
    const dataDir = await makeDataDir();
    cleanup.defer(() => Deno.remove(dataDir, { recursive: true }));
    const runtime = await startRuntime();
    cleanup.defer(() => runtime.stop());
    const options = { dataDir, port: freePort(), flags: runtimeFlags(runtime) };
    let cluster = await startCluster(options);
    cleanup.defer(() => cluster.kill());
    const access = { dataDir, kubeconfig: join(dataDir, "kubeconfig") };
    const node = new Node(new Kubectl("kubectl-1.36", access), join(dataDir, "kubelet"));
    await node.kubectl.ok(`create secret generic login --from-literal word=${SECRET}`);
    await node.kubectl.ok("create configmap settings --from-literal color=red");
    await node.kubectl.ok("apply -f -", podOf("ended", "true", "Never"));
    await node.start("old");
    await node.kubectl.until("get pod ended", (text) => text.includes("Completed"));
    const directories = await Promise.all(["ended", "old"].map((name) => node.directoryOf(name)));
    await cluster.stop();
    // Releases up to 0.3.0 have left Secrets on the disk.
    for (const directory of directories) {
      const script = `umount "$0"; mkdir -p "$0" && echo ${SECRET} > "$0/word"`;
      assert.equal((await run("sh", ["-c", script, join(directory, SECRET_VOLUME)])).code, 0);
    }
    cluster = await startCluster(options);
    await newPod(test, node);
    await upgrade(test, node);
    await test.step("after a reboot, all volumes are filled again and no Secret is on the disk", async () => {
      await cluster.kill();
      await cutPower(runtime, node.root);
      await runtime.start();
      cluster = await startCluster(options);
      for (const name of ["old", "new"]) {
        await node.shows(name, "/word", `${SECRET}2`);
        assert.deepEqual(await node.onDisk(name), []);
      }
    });
    await test.step("deleting a pod, and balsa cleanup, leave no mounts", async () => {
      const directory = await node.directoryOf("old");
      await node.kubectl.ok(`delete pod old ${TIMEOUT}`);
      await assert.rejects(Deno.stat(directory), Deno.errors.NotFound);
      assert.equal(await cluster.stop(), 0);
      assert.notDeepEqual(await mountsBelow(node.root), []);
      const cleaned = await cleanUpAlone(dataDir);
      assert.equal(cleaned.code, 0, cleaned.stderr);
      assert.deepEqual(await mountsBelow(node.root), []);
    });
  },
);

/** In a network namespace, because it also removes the machine's rules. */
function cleanUpAlone(dataDir: string) {
  return balsaInside(["unshare", "--net"], "cleanup", "--data-dir", dataDir);
}

async function newPod(test: Deno.TestContext, node: Node): Promise<void> {
  const { kubectl } = node;
  await node.start("new");
  await test.step("secret, projected and downwardAPI volumes are a tmpfs each", async () => {
    await node.shows("new", "/word", SECRET);
    const mounts = await kubectl.ok("exec new -- cat /proc/mounts");
    for (const path of ["/secret", "/word", "/projected", "/self", TOKEN_DIRECTORY]) {
      assert.match(mounts, new RegExp(`^tmpfs ${path} tmpfs `, "m"));
    }
    assert.deepEqual(await node.onDisk("new"), []);
  });
  await test.step("secret, configMap, projected and downwardAPI volumes are read-only", async () => {
    for (const path of ["/secret/x", "/word", "/settings/x", "/projected/x", "/self/x"]) {
      const error = await kubectl.refused(`exec new -- sh -c 'echo changed > ${path}'`);
      assert.match(error, /Read-only file system/, path);
    }
  });
  await test.step("an update of a volume keeps the volumes that are mounted inside it", async () => {
    await kubectl.ok("exec new -- sh -c 'echo kept > /settings/inner/scratch/file'");
    for (const color of ["blue", "green"]) {
      await kubectl.ok(`patch configmap settings -p {"data":{"color":"${color}"}}`);
      await node.shows("new", "/settings/color", color);
    }
    assert.equal(await kubectl.ok("exec new -- cat /settings/inner/scratch/file"), "kept\n");
  });
  await test.step("the volumes in memory of a pod are freed when it ends", async () => {
    await kubectl.ok("apply -f -", podOf("short", "cat /word", "Never"));
    await kubectl.until("logs short", (text) => text === SECRET);
    const directory = await node.directoryOf("short");
    await until(async () => (await mountsBelow(directory)).length === 0, 200);
    assert.deepEqual(await node.onDisk("short"), []);
  });
}

async function upgrade(test: Deno.TestContext, node: Node): Promise<void> {
  const { kubectl } = node;
  await test.step("after an upgrade, a running pod still gets updates, and an Event names its volumes on the disk", async () => {
    await kubectl.ok(`patch secret login -p {"stringData":{"word":"${SECRET}2"}}`);
    const file = join(await node.directoryOf("old"), SECRET_VOLUME, "word");
    await until(async () => await Deno.readTextFile(file) === `${SECRET}2`, 200);
    const events = await kubectl.until(
      "get events --field-selector reason=VolumeOnDisk",
      (text) => text.includes('Volume "secret" is on the node'),
    );
    assert.doesNotMatch(events, /pod\/new/);
    const restarts = "get pod old -o jsonpath={.status.containerStatuses[0].restartCount}";
    assert.equal(await kubectl.ok(restarts), "0");
  });
  await test.step("after an upgrade, the Secrets of ended pods are deleted from the disk", async () => {
    await until(async () => (await node.onDisk("ended")).length === 0, 200);
  });
}
