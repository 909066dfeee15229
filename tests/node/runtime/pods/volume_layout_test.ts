/** Tests of the paths of volumes in a pod's directory, also of one that 1.2.0 has prepared. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePort } from "../../../free_port.ts";
import { Kubectl, makeDataDir, startCluster } from "../../../system/cluster.ts";
import { mountsBelow, run } from "../../../system/runtime/directory.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
  type TestRuntime,
} from "../../../system/runtime/start.ts";
import { systemTest } from "../../../system/tools.ts";
import { TIMEOUT, untilPasses } from "../../../until.ts";

/** Each volume is at `/v/NAME`, and has a file of its own name. */
const WRITTEN = ["disk", "memory", "claim"];
const PROJECTED = ["config", "secret", "self", "token"];

function objectsOf(name: string): string {
  const mounts = [...WRITTEN, ...PROJECTED].map((name) => ({ name, mountPath: `/v/${name}` }));
  return `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ${name}, annotations: {volumeType: local}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: ${name}}
spec:
  volumes:
  - {name: disk, emptyDir: {}}
  - {name: memory, emptyDir: {medium: Memory}}
  - {name: claim, persistentVolumeClaim: {claimName: ${name}}}
  - {name: config, configMap: {name: config}}
  - {name: secret, secret: {secretName: secret}}
  - {name: self, downwardAPI: {items: [{path: self, fieldRef: {fieldPath: metadata.name}}]}}
  - {name: token, projected: {sources: [{serviceAccountToken: {path: token}}]}}
  containers:
  - name: main
    image: ${TEST_IMAGE}
    command: [sh, -c, "trap exit TERM; sleep 3600 & wait"]
    volumeMounts: ${JSON.stringify(mounts)}
`;
}

class Pods {
  constructor(readonly kubectl: Kubectl, readonly runtime: TestRuntime, readonly root: string) {}

  async start(name: string): Promise<void> {
    await this.kubectl.ok("apply -f -", objectsOf(name));
    await this.kubectl.ok(`wait pod/${name} --for=condition=Ready ${TIMEOUT}`);
    const script = `for v in ${WRITTEN.join(" ")}; do echo $v > /v/$v/$v; done`;
    await this.kubectl.ok(`exec ${name} -- sh -ec '${script}'`);
  }

  container(name: string): Promise<string> {
    return this.kubectl.ok(
      `get pod ${name} -o jsonpath={.status.containerStatuses[0].containerID}`,
    );
  }

  async crash(name: string): Promise<void> {
    await this.runtime.kill((await this.container(name)).replace(/.*\//, ""));
  }

  /** The pod has its files, and receives updates. */
  async check(name: string): Promise<void> {
    const text = crypto.randomUUID();
    await this.kubectl.ok(`patch configmap config -p {"data":{"config":"${text}"}}`);
    const files = [...WRITTEN, "config"].map((one) => `/v/${one}/${one}`).join(" ");
    await this.kubectl.until(
      `exec ${name} -- cat ${files}`,
      (found) => found === [...WRITTEN, text].join("\n"),
    );
  }

  /** Velero needs exactly one match of its pattern for each volume. */
  async checkPaths(name: string): Promise<void> {
    const uid = await this.kubectl.ok(`get pod ${name} -o jsonpath={.metadata.uid}`);
    const claimed = await this.kubectl.ok(`get pvc ${name} -o jsonpath={.spec.volumeName}`);
    const plugins = [
      "empty-dir",
      "empty-dir",
      "local-volume",
      "configmap",
      "secret",
      "downward-api",
      "projected",
    ];
    for (const [at, volume] of [...WRITTEN, ...PROJECTED].entries()) {
      const directory = volume === "claim" ? claimed : volume;
      const script = `cd ${this.root}/pods/${uid}/volumes; echo */${directory}; ls */${directory}`;
      assert.equal(
        await run("sh", ["-ec", script]),
        `kubernetes.io~${plugins[at]}/${directory}\n${volume}\n`,
      );
    }
  }
}

/** Leaves the directory of a pod as 1.2.0 has prepared it: each volume is `volumes/NAME`. */
async function makeFlat(podDirectory: string): Promise<void> {
  for (const mount of await mountsBelow(podDirectory)) await run("umount", [mount]);
  await run("rm", ["-rf", join(podDirectory, "volumes")]);
  for (const name of [...WRITTEN, ...PROJECTED]) {
    await Deno.mkdir(join(podDirectory, "volumes", name), { recursive: true });
  }
}

systemTest(
  "new pods get upstream's paths, and those of 1.2.0 keep theirs",
  ["kubectl-1.36", ...RUNTIME_NEEDS],
  async (test) => {
    await using cleanup = new AsyncDisposableStack();
    const dataDir = cleanup.adopt(
      await makeDataDir(),
      (it) => Deno.remove(it, { recursive: true }),
    );
    const runtime = cleanup.adopt(await startRuntime(), (it) => it.stop());
    const options = { dataDir, port: freePort(), flags: runtimeFlags(runtime) };
    let cluster = await startCluster(options);
    cleanup.defer(() => cluster.kill());
    const restart = async (meanwhile = () => Promise.resolve()) => {
      await cluster.stop().then(meanwhile);
      cluster = await startCluster(options);
    };
    const kubectl = new Kubectl("kubectl-1.36", cluster);
    const pods = new Pods(kubectl, runtime, join(dataDir, "kubelet"));
    // It waits for its ConfigMap.
    await kubectl.ok("apply -f -", objectsOf("old"));
    await kubectl.ok(`wait pod/old --for=condition=PodScheduled ${TIMEOUT}`);
    const old = join(
      pods.root,
      "pods",
      await kubectl.ok("get pod old -o jsonpath={.metadata.uid}"),
    );
    await restart(() => makeFlat(old));
    await kubectl.ok("create configmap config");
    await kubectl.ok("create secret generic secret --from-literal secret=word");
    await pods.start("old");
    assert.equal(await Deno.readTextFile(join(old, "volumes/disk/disk")), "disk\n");
    await test.step("a pod of 1.2.0 keeps its container, and its files after a crash", async () => {
      const container = await pods.container("old");
      await restart();
      await pods.check("old");
      assert.equal(await pods.container("old"), container);
      await pods.crash("old");
      await untilPasses(async () => assert.notEqual(await pods.container("old"), container), 500);
      await pods.check("old");
    });
    await test.step("the volumes of a new pod are where backup programs search", async () => {
      await pods.start("new");
      await pods.checkPaths("new");
    });
    await test.step("deleted pods leave no mounts, and the files of their claims", async () => {
      await kubectl.ok(`delete pods --all ${TIMEOUT}`);
      assert.deepEqual(await mountsBelow(pods.root), []);
      assert.equal(
        await run("sh", ["-c", `cat ${pods.root}/volumes/*/claim`]),
        "claim\n".repeat(2),
      );
    });
  },
);
