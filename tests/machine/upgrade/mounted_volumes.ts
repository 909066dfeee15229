/** Pods with mounted volumes of each kind, through an upgrade and its undo. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { Disk, DRIVER, serveDisks } from "../../node/kubelets/histories/disks.ts";
import { NODE_NAME } from "../../node/kubelets/kubelets.ts";
import { TEST_IMAGE } from "../../system/runtime/start.ts";
import { TIMEOUT, untilPasses } from "../../until.ts";
import type { InstalledCluster } from "./installed_cluster.ts";

const IN_NAMESPACE = "-n other";
const WRITTEN = ["memory", "disk", "host", "ephemeral", "static", "local", "csi"];
const CLAIM = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } };

function object(kind: string, name: string, fields: object, apiVersion = "v1"): object {
  // `InstalledCluster` ignores pods with the label `name`.
  return { apiVersion, kind, metadata: { name, labels: { name } }, ...fields };
}

/** The pod, its ConfigMap and its disk have one name. Each volume is at `/v/NAME`. */
function objectsOf(name: string, directory: string): readonly object[] {
  const volumes = Object.entries({
    memory: { emptyDir: { medium: "Memory" } },
    disk: { emptyDir: {} },
    host: { hostPath: { path: `${directory}/host` } },
    ephemeral: { ephemeral: { volumeClaimTemplate: { spec: CLAIM } } },
    static: { persistentVolumeClaim: { claimName: `${name}-static` } },
    secret: { secret: { secretName: name } },
    self: { downwardAPI: { items: [{ path: "file", fieldRef: { fieldPath: "metadata.name" } }] } },
    local: { persistentVolumeClaim: { claimName: `${name}-local` } },
    csi: { persistentVolumeClaim: { claimName: name } },
    config: { configMap: { name } },
    token: { projected: { sources: [{ serviceAccountToken: { path: "file" } }] } },
  });
  const volumeMounts = [
    ...volumes.map(([name]) => ({ name, mountPath: `/v/${name}` })),
    { name: "config", mountPath: "/v/part", subPath: "file" },
    { name: "csi", mountPath: "/v/directory", subPath: "directory" },
  ];
  const command = ["sh", "-c", "trap exit TERM; sleep 3600 & wait"];
  const csi = { driver: DRIVER, volumeHandle: name };
  const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "In", values: [NODE_NAME] }];
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
  const bound = (name: string, source: object) => [
    object("PersistentVolume", name, {
      spec: { accessModes: CLAIM.accessModes, capacity: CLAIM.resources.requests, ...source },
    }),
    object("PersistentVolumeClaim", name, {
      spec: { ...CLAIM, storageClassName: "", volumeName: name },
    }),
  ];
  return [
    object("ConfigMap", name, { data: { file: "first" } }),
    object("Secret", name, { stringData: { file: "word" } }),
    ...bound(name, { csi }),
    ...bound(`${name}-static`, { local: { path: `${directory}/static` }, nodeAffinity }),
    object("PersistentVolumeClaim", `${name}-local`, { spec: CLAIM }),
    object("Pod", name, {
      spec: {
        nodeSelector: { "kubernetes.io/hostname": NODE_NAME },
        containers: [{ name, image: TEST_IMAGE, command, volumeMounts }],
        volumes: volumes.map(([name, source]) => ({ name, ...source })),
      },
    }),
  ];
}

function create(cluster: InstalledCluster, items: readonly object[]): Promise<string> {
  const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  return cluster.kubectl(`${IN_NAMESPACE} create --validate=false -f - <<'END'\n${list}\nEND`);
}

class MountedPod {
  readonly disk: Disk;
  readonly #cluster: InstalledCluster;
  #uid = "";
  #atStart = "";

  constructor(cluster: InstalledCluster, readonly name: string) {
    this.#cluster = cluster;
    const node = cluster.on(NODE_NAME);
    this.disk = new Disk(name, join(node.directory, "disks", name), node.inside);
  }

  /** Attaches its disk, and writes to its volumes. */
  async start(): Promise<void> {
    const { disk, name } = this;
    const mounts = ["empty-dir/memory", `csi/${name}/mount`, `local-volume/${name}-static`]
      .map((one) => `kubernetes.io~${one}`);
    for (const one of ["host", "static"]) {
      await Deno.mkdir(join(disk.directory, one), { recursive: true });
    }
    await create(this.#cluster, objectsOf(name, disk.directory));
    const [attachment] = await untilPasses(async () => {
      const words = (await this.#attachment()).split(" ");
      assert.equal(words.length, 2);
      return words;
    });
    disk.onAttachment(NODE_NAME, true);
    const attached = `--subresource status --type merge -p '{"status":{"attached":true}}'`;
    await this.#kubectl(`patch volumeattachment ${attachment} ${attached}`);
    await this.#kubectl(`wait pod/${name} --for=condition=Ready ${TIMEOUT}`);
    await this.#exec(`for v in ${WRITTEN.join(" ")} directory; do echo $v > /v/$v/file; done`);
    this.#uid = await this.#kubectl(`get pod ${name} -o jsonpath={.metadata.uid}`);
    this.#atStart = await this.#describe();
    for (const mount of [...mounts.map((one) => `volumes/${one}`), "subpaths/config"]) {
      assert.match(this.#atStart, new RegExp(`${this.#uid}/\\S*${mount}`));
    }
  }

  /** The kubelet maintains its volumes, and has changed neither them nor its container. */
  async check(): Promise<void> {
    const text = crypto.randomUUID();
    await this.#kubectl(`patch configmap ${this.name} -p '{"data":{"file":"${text}"}}'`);
    const files = ["config", "secret", "self", ...WRITTEN, "directory"].map((one) => `${one}/file`);
    const read = `cd /v; head -c 2 token/file; cat part ${files.join(" ")}`;
    const expected = `eyfirst${text}word${this.name}${WRITTEN.join("\n")}\ndirectory`;
    await untilPasses(async () => assert.equal(await this.#exec(read), expected), 500);
    assert.equal(await this.#describe(), this.#atStart);
    assert.deepEqual(this.disk.calls.texts.filter((call) => /Un/.test(call)), []);
    assert.match(await this.#inUse(), new RegExp(`\\^${this.name}"`));
  }

  /** Only the files of its claims remain. */
  async delete(): Promise<void> {
    const { disk, name } = this;
    await this.#kubectl(`delete pod ${name} ${TIMEOUT}`);
    const node = this.#cluster.on(NODE_NAME);
    await untilPasses(async () => {
      const left = await node.ok(`cat /proc/mounts; ls ${this.#cluster.rootDir(NODE_NAME)}/pods`);
      assert.deepEqual(left.split("\n").filter((line) => line.includes(this.#uid)), []);
      assert.deepEqual([...disk.damage, ...disk.mounts], []);
      assert.equal(await this.#attachment(), "");
    }, 500);
    assert.doesNotMatch(await this.#inUse(), new RegExp(`\\^${name}"`));
    const volume = await this.#kubectl(`get pvc ${name}-local -o jsonpath={.spec.volumeName}`);
    const local = join(this.#cluster.rootDir(NODE_NAME), "volumes", `*${volume}*`);
    const files = [local, disk.directory, `${disk.directory}/directory`].map((at) => `${at}/file`);
    assert.equal(await node.ok(`cat ${files.join(" ")}`), "local\ncsi\ndirectory");
  }

  /** Its container, its attachment, and the node's mounts with their IDs. */
  async #describe(): Promise<string> {
    const run = ["containerID", "restartCount", "ready", "state"]
      .map((field) => `{.status.containerStatuses[0].${field}}`).join();
    const mounts = `grep -e ${this.#uid} -e disks/${this.name} /proc/self/mountinfo |
      cut -d ' ' -f 1,5`;
    return [
      await this.#kubectl(`get pod ${this.name} -o 'jsonpath=${run}'`),
      await this.#attachment(),
      await this.#cluster.on(NODE_NAME).ok(mounts),
    ].join("\n");
  }

  /** @returns its name and UID. It has no finalizer, so a detachment removes it immediately. */
  #attachment(): Promise<string> {
    const own = `.items[?(@.spec.source.persistentVolumeName=="${this.name}")].metadata`;
    return this.#kubectl(`get volumeattachments -o 'jsonpath={${own}.name} {${own}.uid}'`);
  }

  #inUse(): Promise<string> {
    return this.#kubectl(`get node ${NODE_NAME} -o jsonpath={.status.volumesInUse}`);
  }

  #exec(script: string): Promise<string> {
    return this.#kubectl(`exec ${this.name} -- sh -ec '${script}'`);
  }

  #kubectl(args: string): Promise<string> {
    return this.#cluster.kubectl(`${IN_NAMESPACE} ${args}`);
  }
}

/**
 * Each release keeps the pod that the other one has started, and then deletes it. Afterwards the
 * cluster runs the archive's release.
 * @param upgrade runs `balsa upgrade`
 */
export async function upgradeWithVolumes(
  cluster: InstalledCluster,
  archive: string,
  upgrade: (args: string) => Promise<unknown>,
): Promise<void> {
  const [before, after] = ["before", "after"].map((name) => new MountedPod(cluster, name));
  const disks = new Map([before, after].map(({ disk }) => [disk.name, disk]));
  await create(cluster, [object("CSIDriver", DRIVER, { spec: {} }, "storage.k8s.io/v1")]);
  await using _plugin = await serveDisks(cluster.rootDir(NODE_NAME), disks);
  await before.start();
  await upgrade(archive);
  await Promise.all([before.check(), after.start()]);
  await upgrade("--undo");
  await Promise.all([before.check(), after.check()]);
  await after.delete();
  await upgrade(archive);
  await upgrade("--confirm");
  await before.check();
  await before.delete();
}
