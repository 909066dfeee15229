/** Tests of a cluster that is saved during writes, lost, and restored in another place. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { listValues } from "../../../agents/addons/manifests/stored_values.ts";
import { chart, formatObjects } from "../../fakes/manifest_objects.ts";
import { configMaps } from "../../../agents/api/resources.ts";
import { freePort } from "../../free_port.ts";
import { balsa, clientOf, Kubectl, makeDataDir, run, startCluster } from "../../system/cluster.ts";
import { requireTool, systemTest } from "../../system/tools.ts";
import { until, untilPasses } from "../../until.ts";

const QUIET = ["--cri", "none", "--hollow-nodes", "0"];

systemTest(
  "a restored snapshot contains all earlier writes, and the old kubeconfig is valid",
  ["kubectl-1.36", "etcdctl-3.5"],
  async () => {
    const dataDir = await makeDataDir();
    const elsewhere = await makeDataDir();
    const port = freePort();
    const flags = [...QUIET, "--write-kubeconfig", join(elsewhere, "admin-kubeconfig")];
    const cluster = await startCluster({ dataDir, port, flags });
    const token = await balsa("token", "create", "--data-dir", dataDir);
    assert.equal(token.code, 0, token.stderr);
    const client = await clientOf(cluster);
    const acknowledged: string[] = [];
    let isWriting = true;
    const write = async () => {
      for (let i = 0; isWriting; i++) {
        const metadata = { name: `written-${i}`, namespace: "default" };
        await client.create(configMaps, { apiVersion: "v1", kind: "ConfigMap", metadata });
        acknowledged.push(metadata.name);
      }
    };
    await Deno.mkdir(join(dataDir, "helm/static"), { recursive: true });
    await Deno.writeTextFile(join(dataDir, "helm/static/demo.tgz"), "chart");
    for (const name of ["helm/static", "manifests"]) {
      await Deno.symlink(".", `${dataDir}/${name}/all`);
    }
    const demo = chart("demo", { chart: "https://%{KUBERNETES_API}%/static/demo.tgz" });
    await Deno.writeTextFile(join(dataDir, "manifests/demo.yaml"), formatObjects([demo]));
    await untilPasses(async () => assert.equal((await listValues(client, "chart")).size, 1));
    const writing = write();
    await until(() => acknowledged.length >= 50, 20);
    const before = [...acknowledged];
    const saved = await balsa("snapshot", "save", "--data-dir", dataDir);
    isWriting = false;
    await writing;
    client.close();
    assert.equal(saved.code, 0, saved.stderr);
    const [, archive] = /^saved (\S+) /.exec(saved.stdout)!;
    const passphrase = ["--snapshot-passphrase-file", join(elsewhere, "passphrase")];
    await Deno.copyFile(join(dataDir, "snapshot-passphrase"), passphrase[1]);
    await Deno.copyFile(archive, join(elsewhere, "saved.balsa"));
    await Deno.copyFile(cluster.kubeconfig, join(elsewhere, "old-kubeconfig"));
    assert.equal(await cluster.stop(), 0);
    await Deno.remove(dataDir, { recursive: true });

    const restoredDir = join(elsewhere, "data");
    const file = join(elsewhere, "saved.balsa");
    const restored = await balsa("snapshot", "restore", file, "-d", restoredDir, ...passphrase);
    assert.equal(restored.code, 0, restored.stderr);
    assert.match(await Deno.readTextFile(join(restoredDir, "manifests/demo.yaml")), /HelmChart/);
    // It would name the old cluster.
    await assert.rejects(Deno.stat(join(restoredDir, "kubeconfig")), Deno.errors.NotFound);
    const again = await startCluster({ dataDir: restoredDir, port, flags: QUIET });
    const access = { dataDir: elsewhere, kubeconfig: join(elsewhere, "old-kubeconfig") };
    const names = await new Kubectl("kubectl-1.36", access).ok("get configmaps -o name");
    const found = new Set(names.split("\n").map((name) => name.replace("configmap/", "")));
    assert.deepEqual(before.filter((name) => !found.has(name)), []);
    await balsa("manifests", "extract", restoredDir, "--data-dir", restoredDir);
    assert.equal(await Deno.readTextFile(join(restoredDir, "helm/static/demo.tgz")), "chart");
    assert.equal(await again.stop(), 0);

    const extracted = join(elsewhere, "extracted");
    assert.equal((await balsa("snapshot", "extract", file, extracted, ...passphrase)).code, 0);
    const database = join(extracted, "etcd-snapshot.db");
    const status = await run(requireTool("etcdctl-3.5"), ["snapshot", "status", database]);
    assert.equal(status.code, 0, status.stderr);
    await Deno.remove(elsewhere, { recursive: true });
  },
);
