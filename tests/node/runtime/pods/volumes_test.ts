/** Tests of volumes on a real container runtime, which follow the API while the container runs. */
import assert from "node:assert/strict";
import { freePort } from "../../../free_port.ts";
import { Kubectl, makeDataDir, startCluster } from "../../../system/cluster.ts";
import {
  RUNTIME_NEEDS,
  runtimeFlags,
  startRuntime,
  TEST_IMAGE,
} from "../../../system/runtime/start.ts";
import { checkStop, systemTest } from "../../../system/tools.ts";
import { TIMEOUT } from "../../../until.ts";

const POD = `apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {color: red}
---
apiVersion: v1
kind: Secret
metadata: {name: login}
stringData: {password: first}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: v1
kind: Pod
metadata: {name: reader, labels: {stage: one}}
spec:
  terminationGracePeriodSeconds: 1
  volumes:
  - {name: settings, configMap: {name: settings}}
  - {name: login, secret: {secretName: login, defaultMode: 0400}}
  - {name: data, persistentVolumeClaim: {claimName: data}}
  - name: self
    downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}
  containers:
  - name: main
    image: ${TEST_IMAGE}
    command: [sleep, "3600"]
    volumeMounts:
    - {name: settings, mountPath: /settings}
    - {name: login, mountPath: /login}
    - {name: self, mountPath: /self}
    - {name: data, mountPath: /data}
`;
const MERGE = "--type=merge -p";

systemTest(
  "volumes of a running container follow the API",
  ["kubectl-1.36", ...RUNTIME_NEEDS],
  async (test) => {
    const dataDir = await makeDataDir();
    const runtime = await startRuntime();
    const flags = runtimeFlags(runtime);
    const options = { dataDir, port: freePort(), flags };
    let cluster = await startCluster(options);
    let kubectl = new Kubectl("kubectl-1.36", cluster);
    const shows = (path: string, text: string) =>
      kubectl.until(`exec reader -- cat ${path}`, (found) => found.trim() === text);
    try {
      await kubectl.ok("apply -f -", POD);
      await kubectl.ok(`wait --for=condition=Ready pod/reader ${TIMEOUT}`);
      await test.step("changes of a ConfigMap, a Secret and labels appear in the volumes", async () => {
        await shows("/settings/color", "red");
        await kubectl.ok(`patch configmap settings ${MERGE} {"data":{"color":"blue"}}`);
        await kubectl.ok(`patch secret login ${MERGE} {"stringData":{"password":"second"}}`);
        await kubectl.ok("label pod reader stage=two --overwrite");
        await shows("/settings/color", "blue");
        await shows("/login/password", "second");
        await shows("/self/labels", 'stage="two"');
      });
      await test.step("the pod has its own service account token, behind the link `..data`", async () => {
        const directory = "/var/run/secrets/kubernetes.io/serviceaccount";
        const token = await kubectl.ok(`exec reader -- cat ${directory}/..data/token`);
        const claims = JSON.parse(atob(token.split(".")[1].replace(/-/g, "+").replace(/_/g, "/")));
        assert.equal(claims["kubernetes.io"].pod.name, "reader");
      });
      await test.step("volumes are updated after a restart of the kubelet, without a restart of the container", async () => {
        assert.equal(await cluster.stop(), 0);
        cluster = await startCluster(options);
        kubectl = new Kubectl("kubectl-1.36", cluster);
        await kubectl.ok(`patch configmap settings ${MERGE} {"data":{"color":"green"}}`);
        await shows("/settings/color", "green");
        const count = "get pod reader -o jsonpath={.status.containerStatuses[0].restartCount}";
        assert.equal(await kubectl.ok(count), "0");
      });
      await test.step("the data of a claim is available to its next pod", async () => {
        await kubectl.ok("exec reader -- sh -c 'echo kept > /data/file'");
        await kubectl.ok(`delete pod reader ${TIMEOUT}`);
        await kubectl.ok("apply -f -", POD);
        await kubectl.ok(`wait --for=condition=Ready pod/reader ${TIMEOUT}`);
        await shows("/data/file", "kept");
      });
      await test.step("the directory is deleted with the claim", async () => {
        await kubectl.ok(`delete pod reader ${TIMEOUT}`);
        const [{ spec }] = JSON.parse(await kubectl.ok("get pv -o json")).items;
        assert.equal((await Deno.stat(`${spec.local.path}/file`)).size, 5);
        await kubectl.ok(`delete pvc data ${TIMEOUT}`);
        await kubectl.until("get pv -o name", (text) => text === "");
        await assert.rejects(Deno.stat(spec.local.path), Deno.errors.NotFound);
      });
    } finally {
      await checkStop(cluster);
      await runtime.stop();
      await Deno.remove(dataDir, { recursive: true });
    }
  },
);
