/** Tests that each revision that changes an API object has an audit event with upstream's user. */
import assert from "node:assert/strict";
import type { Store } from "../../../store/mod.ts";
import { TIMEOUT } from "../../until.ts";
import { type Change, describe, matchChanges } from "../../system/audit_revisions.ts";
import { HOLLOW, Kubectl } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";
import { assertNodeUsers, nameOf, record, type Seen } from "../../system/audit_record.ts";

const CLUSTER_OBJECTS = `
apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {pod-security.kubernetes.io/audit: baseline}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: limit, namespace: shop}
spec: {hard: {pods: "50"}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: creator}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  auditAnnotations: [{key: user, valueExpression: "string(request.userInfo.username)"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: creator}
spec: {policyName: creator, validationActions: [Audit]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: widgets, labels: {rbac.authorization.k8s.io/aggregate-to-view: "true"}}
rules: [{apiGroups: [example.com], resources: [widgets], verbs: [get]}]
`;

const template = (app: string, spec = "") =>
  `{metadata: {labels: {app: ${app}}}, spec: {containers: [{name: c, image: nginx}], ${spec}}}`;
const workload = (kind: string, app: string, more = "", spec = "") => `
apiVersion: apps/v1
kind: ${kind}
metadata: {name: ${app}}
spec: {selector: {matchLabels: {app: ${app}}}, template: ${template(app, spec)}, ${more}}`;

const WORKLOADS = [
  workload("Deployment", "web", "replicas: 3", "hostPID: true"),
  workload("Deployment", "pending", "", "nodeSelector: {absent: label}"),
  workload("StatefulSet", "db"),
  workload("DaemonSet", "agent"),
  `{apiVersion: batch/v1, kind: Job, metadata: {name: once},
    spec: {template: ${template("once", "restartPolicy: Never")}}}`,
  `{apiVersion: v1, kind: Service, metadata: {name: web},
    spec: {selector: {app: web}, ports: [{port: 80}]}}`,
  `{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db},
    spec: {selector: {matchLabels: {app: db}}, maxUnavailable: 1}}`,
  `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`,
  "{apiVersion: v1, kind: Secret, metadata: {name: password}}",
  "{apiVersion: example.com/v1, kind: Widget, metadata: {name: one}}",
].map((text) => `---\n${text}\n`).join("");

const EVICTION = '{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"db-0"}}';

/** Writes that the scenario must cause; upstream's components have the same users. */
const EXPECTED = [
  "system:apiserver create namespaces",
  "system:apiserver create clusterroles",
  "system:apiserver create flowschemas",
  "system:apiserver update flowschemas/status",
  "system:apiserver create apiservices",
  "system:apiserver create services",
  "system:apiserver create leases",
  "system:apiserver create ipaddresses",
  "system:apiserver update customresourcedefinitions/status",
  "system:apiserver update resourcequotas/status",
  "system:apiserver update poddisruptionbudgets/status",
  "system:apiserver delete widgets",
  "clusterrole-aggregation-controller patch clusterroles",
  "validatingadmissionpolicy-status-controller update validatingadmissionpolicies/status",
  "deployment-controller create replicasets",
  "replicaset-controller create pods",
  "replicaset-controller create events",
  "statefulset-controller create pods",
  "daemon-set-controller create pods",
  "job-controller create pods",
  "endpoint-controller create endpoints",
  "endpointslice-controller create endpointslices",
  "service-account-controller create serviceaccounts",
  "root-ca-cert-publisher create configmaps",
  "generic-garbage-collector delete replicasets",
  "namespace-controller deletecollection secrets",
  "namespace-controller update namespaces/finalize",
  "system:kube-scheduler create pods/binding",
  "system:kube-scheduler patch pods/status",
  "system:kube-scheduler create events",
  "kubernetes-admin create pods/eviction",
];

async function runWorkloads(kubectl: Kubectl, seen: Seen, store: Store): Promise<void> {
  await kubectl.ok("apply -f -", CLUSTER_OBJECTS);
  await seen("resourcequotas", ({ object }) => object.status?.used !== undefined);
  await kubectl.ok(`wait --for=condition=Established crd/widgets.example.com ${TIMEOUT}`);
  await kubectl.ok("apply -n shop -f -", WORKLOADS);
  await seen("deployments", ({ object }) => object.status?.readyReplicas === 3);
  await seen("daemonsets", ({ object }) => object.status?.numberReady === 2);
  await seen("pods", ({ object }) => JSON.stringify(object.status).includes("Unschedulable"));
  await seen("poddisruptionbudgets", ({ object }) => object.status?.disruptionsAllowed === 1);
  await kubectl.ok("create --raw /api/v1/namespaces/shop/pods/db-0/eviction -f -", EVICTION);
  await kubectl.ok("delete -n shop deployment/web crd/widgets.example.com");
  await seen("replicasets", ({ isDeletion }) => isDeletion);
  await kubectl.ok("delete namespace shop --wait=false");
  await seen("namespaces", ({ isDeletion }) => isDeletion);
  // The store ends a lease in the same way when its time is over, after a minute or more.
  await kubectl.ok("run last --image nginx");
  const isLast = ({ object }: Change) => object.involvedObject.name === "last";
  await store.leaseRevoke((await seen("events", isLast)).lease);
  await seen("events", (change) => isLast(change) && change.isDeletion);
}

systemTest("the audit log explains each revision", ["kubectl-1.36"], async (test) => {
  const { changes, log } = await record(
    [...HOLLOW, "--hollow-nodes", "2"],
    runWorkloads,
  );
  const matched = matchChanges(changes, log);
  const causes = [...matched.values()].filter((event) => event !== undefined);

  await test.step("only the expiry of an Event has no audit event", () => {
    const unexplained = changes.filter((change) => matched.get(change) === undefined);
    const isExpiry = ({ resource, isDeletion, lease }: Change) =>
      resource === "events" && isDeletion && lease !== 0n;
    assert.deepEqual(unexplained.filter((change) => !isExpiry(change)).map(nameOf), []);
    assert(unexplained.length > 0 && causes.length > 400, `${causes.length} changes`);
  });

  await test.step("controllers, the scheduler and the server have upstream's users", () => {
    const found = new Set(causes.map(describe));
    assert.deepEqual(EXPECTED.filter((write) => !found.has(write)), []);
    const { user, userAgent, requestURI, annotations } = causes.find((event) =>
      event.requestObject?.spec?.hostPID
    );
    assert.deepEqual(user, {
      username: "system:serviceaccount:kube-system:replicaset-controller",
      groups: [
        "system:serviceaccounts",
        "system:serviceaccounts:kube-system",
        "system:authenticated",
      ],
    });
    assert.match(userAgent, /^kube-controller-manager\//);
    assert.equal(requestURI, "/api/v1/namespaces/shop/pods");
    assert.equal(annotations["authorization.k8s.io/decision"], "allow");
    assert.match(annotations["pod-security.kubernetes.io/audit-violations"], /hostPID=true/);
    assert.equal(annotations["creator/user"], user.username);
  });

  await test.step("each binding follows the event of its pod's creation, also by a controller", () => {
    const writes = causes.filter(({ verb, objectRef }) =>
      verb === "create" && objectRef.resource === "pods"
    );
    const bindings = writes.filter(({ objectRef }) => objectRef.subresource === "binding");
    const creators = bindings.map(({ objectRef: { name, namespace }, stageTimestamp }) =>
      writes.find(({ responseObject: { kind, metadata }, requestReceivedTimestamp }) =>
        kind === "Pod" && metadata.name === name && metadata.namespace === namespace &&
        requestReceivedTimestamp <= stageTimestamp
      )?.user.username
    );
    assert(!creators.includes(undefined), creators.join());
    assert(creators.includes("system:serviceaccount:kube-system:job-controller"));
  });

  await test.step("each node writes its Node, its Lease, its pods and their Events", () => {
    assertNodeUsers(matched);
  });

  await test.step("reads and watches of components follow the policy, with all stages", () => {
    const eventsOf = (request: string) => log.filter((event) => describe(event) === request);
    const watch = eventsOf("system:kube-controller-manager watch deployments");
    assert.deepEqual(watch.map(({ level, stage }) => `${level} ${stage}`), [
      "Metadata RequestReceived",
      "Metadata ResponseStarted",
      "Metadata ResponseComplete",
    ]);
    assert(eventsOf("namespace-controller list secrets").length > 0);
    // The components of a process share a watch, which has the user of the first one.
    const ofPods = ["system:kube-controller-manager", "system:kube-scheduler"]
      .flatMap((user) => eventsOf(`${user} watch pods`));
    assert.equal(new Set(ofPods.map(({ auditID }) => auditID)).size, 1);
    assert.deepEqual(eventsOf("system:kube-controller-manager watch cronjobs"), []);
    const idsAt = (wanted: string) =>
      log.filter(({ stage }) => stage === wanted).map(({ auditID }) => auditID).sort();
    assert.deepEqual(idsAt("ResponseComplete"), idsAt("RequestReceived"));
  });
});
