/**
 * Tests of `balsa up` on an etcd whose progress notifications can arrive before the events they
 * cover.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePort } from "../../free_port.ts";
import { HOLLOW, Kubectl, startCluster } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";
import {
  connect,
  Etcdctl,
  pause,
  startAlone,
  withDirectory,
} from "../../system/store/member_process.ts";
import { until } from "../../until.ts";

systemTest(
  "reads are up to date on an etcd without reliable progress notifications, which is logged once",
  ["etcd-3.4", "etcdctl-3.4", "kubectl-1.36"],
  () =>
    withDirectory(async (directory) => {
      const etcd = await startAlone("etcd-3.4", join(directory, "etcd"));
      const flags = [...HOLLOW, "--datastore-endpoint", etcd.url];
      const cluster = await startCluster({
        dataDir: join(directory, "up"),
        port: freePort(),
        flags,
      });
      try {
        const kubectl = new Kubectl("kubectl-1.36", cluster);
        const etcdctl = new Etcdctl("3.4", etcd.url);
        await kubectl.ok("create configmap a --from-literal=n=0");
        for (let n = 1; n <= 5; n++) {
          // The API server does not watch this key, so no event shows it how far the store is.
          await etcdctl.ok(["put", "/other", String(n)]);
          await kubectl.ok(`patch configmap a -p {"data":{"n":"${n}"}}`);
          await etcdctl.ok(["put", "/other", String(n)]);
          assert.equal(await kubectl.ok("get configmap a -o jsonpath={.data.n}"), String(n));
        }
        await cluster.shows(/progress notices of this version of etcd/);
        const lines = cluster.printed().match(
          /progress notices of this version of etcd.*3\.4\.\d+/g,
        );
        assert.equal(lines?.length, 1, cluster.printed());
        assert.equal(await cluster.stop(), 0);
      } finally {
        await cluster.kill().catch(() => {});
        await etcd.stop();
      }
    }),
);

for (const kind of ["etcd-3.4", "etcd-3.5"] as const) {
  systemTest(
    `the store's client requests progress of ${kind} only if it is reliable, and pages lists`,
    [kind],
    () =>
      withDirectory(async (directory) => {
        const isReliable = kind === "etcd-3.5";
        const etcd = await startAlone(kind, join(directory, "etcd"));
        const store = await connect(etcd.url);
        const heard: string[] = [];
        try {
          const handle = store.watch(
            { key: Uint8Array.of(97) },
            ({ kind }) => void heard.push(kind),
          );
          handle.requestProgress();
          if (isReliable) await until(() => heard.length > 0);
          await pause(1_000);
          assert.equal(handle.reportsProgress, isReliable);
          assert.deepEqual(heard, isReliable ? ["progress"] : []);
          const request = { kind: "range", key: Uint8Array.of(97) } as const;
          assert.equal(await store.rangeStream!(request), null);
          assert.equal((await store.range(request)).kind, "range");
        } finally {
          await store.close();
          await etcd.stop();
        }
      }),
  );
}
