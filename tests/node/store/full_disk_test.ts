/**
 * Tests of a cluster whose log has filled the disk: objects can be deleted, and every message names
 * the disk.
 */
import assert from "node:assert/strict";
import { parse } from "yaml";
import { configMaps } from "../../../agents/api/resources.ts";
import { freePort } from "../../free_port.ts";
import { clientOf, HOLLOW, makeDataDir, startBalsa, startCluster } from "../../system/cluster.ts";
import { checkStop, systemTest } from "../../system/tools.ts";

const DISK_MIB = 40;
const VALUE_BYTES = 500_000;
const NO_SPACE = /no space left on the server's disk \(\S+store\); objects can still be deleted/;

/** Reads a path of the API server as its administrator. */
async function ask({ kubeconfig }: { readonly kubeconfig: string }, path: string) {
  const config = parse(await Deno.readTextFile(kubeconfig));
  const { server, "certificate-authority-data": ca } = config.clusters[0].cluster;
  const { "client-certificate-data": cert, "client-key-data": key } = config.users[0].user;
  const identity = { cert: atob(cert), key: atob(key) };
  using client = Deno.createHttpClient({ caCerts: [atob(ca)], ...identity });
  const options = { method: "GET", client };
  const response = await fetch(`${server}${path}`, options);
  return { status: response.status, text: await response.text() };
}

systemTest(
  "objects can be deleted when the store's log has filled the disk",
  ["root"],
  async () => {
    const dataDir = await makeDataDir();
    const mount = `mount -t tmpfs -o size=${DISK_MIB}m tmpfs ${dataDir} && exec "$@"`;
    const inside = ["unshare", "-m", "sh", "-c", mount, "sh"];
    const flags = [...HOLLOW, "--hollow-nodes", "0"];
    const port = freePort();
    const outside = `${dataDir}.kubeconfig`;
    const options = { dataDir, port, flags: [...flags, "--write-kubeconfig", outside], inside };
    const cluster = { ...await startCluster(options), kubeconfig: outside };
    const client = await clientOf(cluster);
    const nameOf = (i: number) => ({ name: `big${i}`, namespace: "default" });
    try {
      const data = { text: "x".repeat(VALUE_BYTES) };
      let count = 0;
      let refusal = "";
      while (refusal === "" && count < 3 * DISK_MIB) {
        const object = { apiVersion: "v1", kind: "ConfigMap", metadata: nameOf(count), data };
        await client.create(configMaps, object).then(() => count++, (error) => {
          refusal = error.message;
        });
      }
      assert.match(refusal, NO_SPACE);
      assert.equal((await ask(cluster, "/livez")).status, 200);
      const problem = await ask(cluster, "/readyz/etcd-disk");
      assert.deepEqual(
        [problem.status, problem.text],
        [500, `no space left on the disk of ${dataDir}/store`],
      );
      await client.delete(configMaps, nameOf(0));
      await assert.rejects(client.get(configMaps, nameOf(0)), /not found/);
      const reported = /the disk is full: only deletes.*directory=\S+store/;
      // The store checks its space with each tick.
      await cluster.shows(reported);
    } finally {
      client.close();
      await checkStop(cluster);
      await Deno.remove(dataDir, { recursive: true });
      await Deno.remove(outside);
    }
  },
);

systemTest("a server starts on a full disk without a file for its name", ["root"], async () => {
  const dataDir = await makeDataDir();
  const ports = ["--port", "--peer-port", "--etcd-port"].flatMap((flag) => [flag, `${freePort()}`]);
  const args = ["server", "--data-dir", dataDir, ...ports];
  try {
    await checkStop(await startBalsa(args));
    await Deno.remove(`${dataDir}/node-name`);
    // A start would discard it, and so get space.
    await Deno.remove(`${dataDir}/history`, { recursive: true });
    const fill = [
      `cd ${dataDir}`,
      `mount -t tmpfs -o size=$(($(du -sb | cut -f1) + 1000000)) tmpfs ${dataDir}`,
      // The working directory is still the one below the mount.
      `cp -a . ${dataDir}`,
      `! cat /dev/zero > ${dataDir}/fill`,
    ].join(" && ");
    const inside = ["unshare", "-m", "sh", "-c", `(${fill}) && exec "$@"`, "sh"];
    await checkStop(await startBalsa(args, inside));
  } finally {
    await Deno.remove(dataDir, { recursive: true });
  }
});
