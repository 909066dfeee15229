/**
 * Tests of each kind's strategy for create, update and delete, compared with a table of upstream's.
 * Source: AllowCreateOnUpdate, AllowUnconditionalUpdate, ReturnDeletedObject and the generations of
 * PrepareForCreate in pkg/registry, apiextensions-apiserver and kube-aggregator (v1.37).
 */
import assert from "node:assert/strict";
import { resources } from "../resources.ts";

/**
 * `create`: a PUT creates a missing object; `version`: a PUT must set the resourceVersion;
 * `object`: a deletion returns the object; `counted`: a new object has generation 1.
 */
const UPSTREAM = `
configmaps:
endpoints: create
events: create
limitranges: create
namespaces: object
nodes:
persistentvolumeclaims: object
persistentvolumes: object
pods: object counted
podtemplates: object counted
replicationcontrollers: counted
resourcequotas: object
secrets:
serviceaccounts: object
services: create object
controllerrevisions.apps:
daemonsets.apps: counted
deployments.apps: counted
replicasets.apps: counted
statefulsets.apps: counted
horizontalpodautoscalers.autoscaling: counted
cronjobs.batch: counted
jobs.batch: counted
leases.coordination.k8s.io: create version
endpointslices.discovery.k8s.io: counted
events.events.k8s.io: create
poddisruptionbudgets.policy: version counted
priorityclasses.scheduling.k8s.io: counted
runtimeclasses.node.k8s.io: create version
ingressclasses.networking.k8s.io: counted
ingresses.networking.k8s.io: counted
ipaddresses.networking.k8s.io:
networkpolicies.networking.k8s.io: counted
servicecidrs.networking.k8s.io:
clusterrolebindings.rbac.authorization.k8s.io: create
clusterroles.rbac.authorization.k8s.io: create
rolebindings.rbac.authorization.k8s.io: create
roles.rbac.authorization.k8s.io: create
certificatesigningrequests.certificates.k8s.io:
clustertrustbundles.certificates.k8s.io: version
podcertificaterequests.certificates.k8s.io: version
mutatingadmissionpolicies.admissionregistration.k8s.io: version counted
mutatingadmissionpolicybindings.admissionregistration.k8s.io: version counted
mutatingwebhookconfigurations.admissionregistration.k8s.io: version counted
validatingadmissionpolicies.admissionregistration.k8s.io: version counted
validatingadmissionpolicybindings.admissionregistration.k8s.io: version counted
validatingwebhookconfigurations.admissionregistration.k8s.io: version counted
customresourcedefinitions.apiextensions.k8s.io: version counted
apiservices.apiregistration.k8s.io: version
flowschemas.flowcontrol.apiserver.k8s.io: counted
prioritylevelconfigurations.flowcontrol.apiserver.k8s.io: counted
deviceclasses.resource.k8s.io: object counted
devicetaintrules.resource.k8s.io: version counted
resourceclaims.resource.k8s.io: object
resourceclaimtemplates.resource.k8s.io: object
resourceslices.resource.k8s.io: object counted
podgroups.scheduling.k8s.io: version
workloads.scheduling.k8s.io: version
csidrivers.storage.k8s.io: version object
csinodes.storage.k8s.io: version object
csistoragecapacities.storage.k8s.io: version
storageclasses.storage.k8s.io: object
volumeattachments.storage.k8s.io: version object
volumeattributesclasses.storage.k8s.io: object
storageversionmigrations.storagemigration.k8s.io: version
`;

Deno.test("all kinds: create, update and delete strategies match upstream's registry", () => {
  // 1.37 no longer has v1alpha2, which keeps the strategies of 1.36.
  const current = resources.filter(({ version }) => version !== "v1alpha2");
  const ours = new Map(current.map(({ group, plural, rules }) => {
    const words = [
      rules.allowCreateOnUpdate === true ? "create" : "",
      rules.allowUnconditionalUpdate === false ? "version" : "",
      rules.returnDeletedObject === true ? "object" : "",
      rules.generationFields?.length === 0 ? "" : "counted",
    ];
    const name = group === "" ? plural : `${plural}.${group}`;
    return [name, words.filter(Boolean).join(" ")];
  }));
  const theirs = new Map(
    UPSTREAM.trim().split("\n").map((line) => {
      const [name, words] = line.split(":");
      return [name, words.trim()];
    }),
  );
  assert.deepEqual(Object.fromEntries(ours), Object.fromEntries(theirs));
});
