/** Tests of the small admission plugins by their documented behaviour, through client requests. */
import assert from "node:assert/strict";
import {
  apiTest,
  podNamed,
  type RealApi,
  storeObject,
  type TestResponse,
} from "../../../tests/fakes/api_server.ts";

const CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims";
const CLASSES = "/apis/storage.k8s.io/v1/storageclasses";
const PODS = "/api/v1/namespaces/default/pods";
const NODES = "/api/v1/nodes";
const REQUESTS = "/apis/certificates.k8s.io/v1/certificatesigningrequests";

async function made(api: RealApi, url: string, body: unknown): Promise<TestResponse["json"]> {
  const { status, json, text } = await api.ask("POST", url, body);
  assert.equal(status, 201, text);
  return json;
}

function refused({ status, json, text }: TestResponse, expected: string): void {
  assert.equal(status, 403, text);
  assert.ok(json.message.endsWith(`is forbidden: ${expected}`), json.message);
}

const MERGE = { headers: { "content-type": "application/merge-patch+json" } };

const podWith = (name: string, more: object) => ({
  ...podNamed(name),
  spec: { ...podNamed(name).spec, ...more },
});
const storageClass = (name: string, more: object = {}) => ({
  metadata: { name, annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
  provisioner: "example.com/disk",
  ...more,
});
const claim = (name: string, spec: object = {}) => ({
  metadata: { name },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } }, ...spec },
});

apiTest("DefaultStorageClass: a claim gets the newest default class", async (api) => {
  assert.equal((await made(api, CLAIMS, claim("early"))).spec.storageClassName, undefined);
  await made(api, CLASSES, storageClass("old"));
  api.clock.advance(5000);
  await made(api, CLASSES, storageClass("b"));
  await made(api, CLASSES, storageClass("a"));
  assert.equal((await made(api, CLAIMS, claim("c"))).spec.storageClassName, "a");
  const none = await made(api, CLAIMS, claim("none", { storageClassName: "" }));
  assert.equal(none.spec.storageClassName, "");
  assert.deepEqual(none.metadata.finalizers, ["kubernetes.io/pvc-protection"]);
});

apiTest(
  "NamespaceLifecycle: the namespaces of the cluster itself can't be deleted",
  async (api) => {
    for (const name of ["default", "kube-system", "kube-public"]) {
      refused(
        await api.ask("DELETE", `/api/v1/namespaces/${name}`),
        "this namespace may not be deleted",
      );
    }
    await made(api, "/api/v1/namespaces", { metadata: { name: "other" } });
    assert.equal((await api.ask("DELETE", "/api/v1/namespaces/other")).status, 200);
  },
);

apiTest("DefaultIngressClass: an ingress without a class gets the default class", async (api) => {
  const annotations = { "ingressclass.kubernetes.io/is-default-class": "true" };
  await made(api, "/apis/networking.k8s.io/v1/ingressclasses", {
    metadata: { name: "edge", annotations },
    spec: { controller: "example.com/edge" },
  });
  const url = "/apis/networking.k8s.io/v1/namespaces/default/ingresses";
  const spec = { defaultBackend: { service: { name: "s", port: { number: 80 } } } };
  const open = await made(api, url, { metadata: { name: "open" }, spec });
  assert.equal(open.spec.ingressClassName, "edge");
  const old = { "kubernetes.io/ingress.class": "other" };
  const named = await made(api, url, { metadata: { name: "old", annotations: old }, spec });
  assert.equal(named.spec.ingressClassName, undefined);
});

apiTest("volume expansion: needs a bound claim and a class that allows it", async (api) => {
  await made(api, CLASSES, storageClass("grows", { allowVolumeExpansion: true }));
  await made(api, CLASSES, storageClass("stays"));
  const grow = (name: string) =>
    api.ask(
      "PATCH",
      `${CLAIMS}/${name}`,
      { spec: { resources: { requests: { storage: "2Gi" } } } },
      MERGE,
    );
  const bind = (name: string) =>
    api.ask("PATCH", `${CLAIMS}/${name}/status`, { status: { phase: "Bound" } }, MERGE);
  for (const [name, storageClassName] of [["a", "grows"], ["b", "stays"]]) {
    await made(api, CLAIMS, claim(name, { storageClassName, volumeName: "v" }));
  }
  await bind("a");
  await bind("b");
  assert.equal((await grow("a")).status, 200);
  refused(
    await grow("b"),
    "only dynamically provisioned pvc can be resized and the storageclass that provisions the " +
      "pvc must support resize",
  );
});

apiTest("new nodes are tainted; pods get the topology labels of their node", async (api) => {
  const labels = {
    "topology.kubernetes.io/zone": "z1",
    "topology.kubernetes.io/region": "r1",
    "kubernetes.io/hostname": "n",
  };
  const node = await made(api, NODES, { metadata: { name: "n", labels } });
  assert.deepEqual(node.spec.taints, [{
    key: "node.kubernetes.io/not-ready",
    effect: "NoSchedule",
  }]);
  const copied = { "topology.kubernetes.io/zone": "z1", "topology.kubernetes.io/region": "r1" };
  await made(api, PODS, podNamed("later", { app: "x" }));
  const binding = { metadata: { name: "later" }, target: { kind: "Node", name: "n" } };
  await made(api, `${PODS}/later/binding`, binding);
  const bound = (await api.ask("GET", `${PODS}/later`)).json;
  assert.deepEqual(bound.metadata.labels, { app: "x", ...copied });
  const direct = await made(api, PODS, podWith("direct", { nodeName: "n" }));
  assert.deepEqual(direct.metadata.labels, copied);
});

apiTest("Priority: a pod has the priority of its class, or of the default class", async (api) => {
  const classes = "/apis/scheduling.k8s.io/v1/priorityclasses";
  await made(api, classes, { metadata: { name: "batch" }, value: 5, preemptionPolicy: "Never" });
  await made(api, classes, { metadata: { name: "usual" }, value: 7, globalDefault: true });
  const valuesOf = async (name: string, more: object) => {
    const { spec } = await made(api, PODS, podWith(name, more));
    return [spec.priorityClassName, spec.priority, spec.preemptionPolicy];
  };
  const named = await valuesOf("named", { priorityClassName: "batch" });
  assert.deepEqual(named, ["batch", 5, "Never"]);
  assert.deepEqual(await valuesOf("open", {}), ["usual", 7, "PreemptLowerPriority"]);
  refused(
    await api.ask("PATCH", `${classes}/batch`, { globalDefault: true }, MERGE),
    "PriorityClass batch can't be the default: PriorityClass usual is already marked as default. " +
      "Only one default can exist",
  );
  const low = { metadata: { name: "low" }, value: 6, globalDefault: true };
  await storeObject(api, "priorityclasses/low", low);
  assert.deepEqual((await valuesOf("lowest", {}))[0], "low", "of several the lowest");
});

apiTest("ServiceAccount: a pod's own settings precede those of its account", async (api) => {
  await made(api, "/api/v1/namespaces/default/serviceaccounts", {
    metadata: { name: "a" },
    automountServiceAccountToken: false,
    imagePullSecrets: [{ name: "shared" }],
  });
  const specOf = async (name: string, more: object) =>
    (await made(api, PODS, podWith(name, { serviceAccountName: "a", ...more }))).spec;
  const open = await specOf("open", {});
  assert.deepEqual([open.volumes, open.imagePullSecrets], [undefined, [{ name: "shared" }]]);
  const imagePullSecrets = [{ name: "own" }];
  const own = await specOf("own", { automountServiceAccountToken: true, imagePullSecrets });
  assert.deepEqual([own.volumes.length, own.imagePullSecrets], [1, imagePullSecrets]);
});

apiTest("DefaultTolerationSeconds: keeps a toleration without an end", async (api) => {
  const always = { key: "node.kubernetes.io/unreachable", operator: "Exists" };
  const { spec } = await made(api, PODS, podWith("p", { tolerations: [always] }));
  const added = { key: "node.kubernetes.io/not-ready", operator: "Exists", effect: "NoExecute" };
  assert.deepEqual(spec.tolerations, [always, { ...added, tolerationSeconds: 300 }]);
});

apiTest("RuntimeClass: adds overhead, node selector and tolerations to a pod", async (api) => {
  const wanted = { key: "vm", operator: "Exists", effect: "NoSchedule" };
  await made(api, "/apis/node.k8s.io/v1/runtimeclasses", {
    metadata: { name: "vm" },
    handler: "vm",
    overhead: { podFixed: { memory: "64Mi" } },
    scheduling: { nodeSelector: { vm: "yes" }, tolerations: [wanted] },
  });
  const { spec } = await made(api, PODS, podWith("a", { runtimeClassName: "vm" }));
  assert.deepEqual(spec.overhead, { memory: "64Mi" });
  assert.deepEqual(spec.nodeSelector, { vm: "yes" });
  assert.deepEqual(spec.tolerations.filter((item: { key: string }) => item.key === "vm"), [wanted]);
  await made(api, PODS, podWith("same", { runtimeClassName: "vm", nodeSelector: { vm: "yes" } }));
  const cases: readonly [object, string][] = [
    [{ runtimeClassName: "nope" }, 'pod rejected: RuntimeClass "nope" not found'],
    [
      { runtimeClassName: "vm", overhead: { memory: "1Mi" } },
      "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead",
    ],
    [
      { overhead: { memory: "1Mi" } },
      "pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead",
    ],
    [
      { runtimeClassName: "vm", nodeSelector: { vm: "no" } },
      "conflict: runtimeClass.scheduling.nodeSelector[vm] = yes; pod.spec.nodeSelector[vm] = no",
    ],
  ];
  for (const [more, expected] of cases) {
    refused(await api.ask("POST", PODS, podWith("b", more)), expected);
  }
});

apiTest("pod resize: rejects requests beyond the node's capacity", async (api) => {
  await made(api, NODES, {
    metadata: { name: "n" },
    status: { allocatable: { cpu: "2", memory: "1Gi" } },
  });
  const base = podNamed("p");
  const resources = { requests: { cpu: "1" } };
  const containers = [{ ...base.spec.containers[0], resources }];
  await made(api, PODS, { ...base, spec: { ...base.spec, nodeName: "n", containers } });
  const resize = (cpu: string) =>
    api.ask(
      "PATCH",
      `${PODS}/p/resize`,
      { spec: { containers: [{ name: "c", resources: { requests: { cpu } } }] } },
      { headers: { "content-type": "application/strategic-merge-patch+json" } },
    );
  refused(
    await resize("3"),
    "node didn't have enough allocatable resources: cpu, requested: 3000, allocatable: 2000",
  );
  const fits = await resize("2");
  assert.equal(fits.status, 200, fits.text);
});

apiTest("CertificateSigningRequest: approval needs permission for the signer", async (api) => {
  const signerName = "example.com/signer";
  const sent = {
    metadata: { name: "r" },
    spec: {
      request: btoa(
        "-----BEGIN CERTIFICATE REQUEST-----\nAAAA\n-----END CERTIFICATE REQUEST-----\n",
      ),
      signerName,
      usages: ["client auth"],
    },
  };
  await made(api, REQUESTS, sent);
  await made(api, "/apis/rbac.authorization.k8s.io/v1/clusterroles", {
    metadata: { name: "approver" },
    rules: [{
      apiGroups: ["certificates.k8s.io"],
      resources: ["certificatesigningrequests/approval", "certificatesigningrequests/status"],
      verbs: ["update", "patch"],
    }],
  });
  await made(api, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
    metadata: { name: "approver" },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "approver" },
    subjects: [{ apiGroup: "rbac.authorization.k8s.io", kind: "User", name: "ann" }],
  });
  const user = { name: "ann", groups: ["system:authenticated"] };
  const patch = (subresource: string, status: object) =>
    api.ask("PATCH", `${REQUESTS}/r/${subresource}`, { status }, { ...MERGE, user });
  const conditions = [{ type: "Approved", status: "True", reason: "R", message: "m" }];
  refused(
    await patch("approval", { conditions }),
    'user not permitted to approve requests with signerName "example.com/signer"',
  );
  refused(
    await patch("status", { conditions: [{ ...conditions[0], type: "Failed" }] }),
    'user not permitted to sign requests with signerName "example.com/signer"',
  );
  await made(api, "/apis/rbac.authorization.k8s.io/v1/clusterroles", {
    metadata: { name: "signers" },
    rules: [{
      apiGroups: ["certificates.k8s.io"],
      resources: ["signers"],
      resourceNames: ["example.com/*"],
      verbs: ["approve"],
    }],
  });
  await made(api, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
    metadata: { name: "signers" },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "signers" },
    subjects: [{ apiGroup: "rbac.authorization.k8s.io", kind: "User", name: "ann" }],
  });
  const approved = await patch("approval", { conditions });
  assert.equal(approved.status, 200, approved.text);
});
