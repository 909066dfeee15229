/** Differences that are not faults. Each row needs a reason; faults don't belong here. */
import type { Difference } from "./essence.ts";
import { OF_OUTGOING } from "./outgoing/known.ts";
import type { Json } from "./peer.ts";

export interface Known {
  readonly reason: string;
  /** Of the step: suite, case and label. */
  readonly step?: RegExp;
  /** Of the differing part: `body.spec.x`, `causes[0]`. */
  readonly path?: RegExp;
  readonly holds?: (theirs: Json, ours: Json) => boolean;
}

/** Whether the texts of both sides are the same once the pattern is replaced on both. */
const sameBut = (pattern: RegExp, by = "") => (theirs: Json, ours: Json): boolean => {
  const texts = [theirs, ours].map((one) => JSON.stringify(one ?? null).replace(pattern, by));
  return texts[0] === texts[1];
};

/** The same for lists of causes, each of which counts once. */
const sameCausesBut = (pattern: RegExp, by: string) => (theirs: Json, ours: Json): boolean => {
  const lists = [theirs, ours].map((one) => {
    const texts = [one ?? []].flat().map((item) => String(item).replace(pattern, by));
    return JSON.stringify([...new Set(texts)].sort());
  });
  return lists[0] === lists[1];
};

/**
 * Whether one side's list is the other's without the items that match.
 * @param ignored a part of the items
 */
const sameWithout = (pattern: RegExp, ignored = /$^/) => (theirs: Json, ours: Json): boolean => {
  const lists = [theirs, ours].map((one) =>
    JSON.stringify(
      [one ?? []].flat().filter((item) => !pattern.test(String(item)))
        .map((item) => String(item).replace(ignored, "")),
    )
  );
  return lists[0] === lists[1];
};

/** With 1.34 only: Balsa does as 1.36. */
const OF_1_36: readonly Known[] = [
  {
    reason: "1.36 responds with BadRequest to an impersonation without a user",
    step: /^requests access: (briefly GET pods|POST \S+selfsubjectreviews)/,
    holds: (theirs, ours) =>
      /without impersonating a user/.test(String(theirs)) ||
      theirs === undefined && ours === "BadRequest",
  },
  {
    reason: "1.36 no longer shows how many secrets a service account has",
    step: /^lives serviceaccounts: table/,
  },
  {
    reason: "1.36 names the tolerations of a runtime class once",
    step: /runtimeclasses: /,
    path: /^causes/,
    holds: sameBut(/tolerations\.tolerations/g, "tolerations"),
  },
  {
    reason: "1.36 asks for restartPolicy where an init container has restart rules",
    step: /restartPolicyRules/,
    path: /^causes/,
    holds: sameWithout(/initContainers\[0\]\.restartPolicy FieldValueRequired/),
  },
  {
    reason: "1.36 asks for maxReplicas, and compares it too",
    step: /horizontalpodautoscalers: /,
    path: /^causes/,
    holds: sameWithout(/^spec\.maxReplicas FieldValueRequired/),
  },
  {
    reason: "1.36 looks for no counter sets in the same slice, allows none beside devices, and " +
      "names the map of a bad key (validateMap in pkg/apis/resource/validation/validation.go)",
    step: /resourceslices: /,
    path: /^causes/,
    holds: sameWithout(/(counterSet|^spec) FieldValueInvalid/, /\[K_\/!\]/),
  },
  {
    reason: "1.36 warns of external addresses, PreferClose and tokens of CSI drivers",
    path: /^(warnings|complained)/,
    holds: sameWithout(/externalIPs is deprecated|PreferClose|serviceAccountTokenInSecrets/),
  },
  {
    reason: "1.36 calls the fields of a storage class immutable, not forbidden",
    step: /(updates|replacements) .*storageclasses: /,
    path: /^causes/,
    holds: sameCausesBut(/FieldValue(Forbidden|Invalid)/, ""),
  },
  {
    reason: "in 1.36 a suspended job has no start time, and its template can change",
    step: /^controllers jobs done/,
    path: /^(code|reason|causes)$|startTime/,
  },
  {
    reason: "1.36 has other reasons for an attribute without a value and an empty handler",
    step: /(resourceslices|runtimeclasses): /,
    path: /^causes/,
    holds: sameCausesBut(/FieldValue(Required|Invalid)/, ""),
  },
  {
    reason: "since 1.35 the baseline allows any procMount with hostUsers: false " +
      "(staging/src/k8s.io/pod-security-admission/policy/check_procMount_baseline.go)",
    step: /^requests pod security: .*"procMount":"Unmasked".*"hostUsers":false/,
  },
  {
    reason: "1.36 names the item that is there twice, not its name (validateSet in " +
      "pkg/apis/resource/validation/validation.go)",
    step: /resource(claims|claimtemplates|slices): /,
    path: /^causes/,
    holds: sameCausesBut(/\.name FieldValueDuplicate/, " FieldValueDuplicate"),
  },
  {
    reason: "1.36 validates a volume attachment again when it is updated " +
      "(ValidateVolumeAttachmentUpdate in pkg/apis/storage/validation/validation.go)",
    step: /(updates|replacements) .*volumeattachments/,
    path: /^causes/,
    holds: sameWithout(/^spec\./),
  },
  {
    reason: "device taints have the effect None since 1.35",
    step: /(devicetaintrules|resourceslices): .*effect = "None"/,
  },
  {
    reason: "1.36 has a default for preventPodSchedulingIfMissing of CSI drivers",
    path: /spec\.preventPodSchedulingIfMissing$/,
    holds: (theirs, ours) => theirs === undefined && ours === false,
  },
  {
    reason: "the scheduler of 1.36 has other messages about claims and preemption",
    path: /conditions\[PodScheduled\]\.message/,
  },
  {
    reason: "1.36 only asks for the name of a driver that is empty",
    path: /^causes/,
    holds: sameWithout(/(driver|attacher|drivers\[\d+\]\.name) FieldValueInvalid/),
  },
  {
    reason: "1.36 does not validate a request for devices that has both forms, nor the spec of " +
      "a claim that is updated (pkg/apis/resource/validation/validation.go)",
    step: /resourceclaim(template)?s: .*firstAvailable|(updates|replacements) \S+resourceclaims: /,
    path: /^causes/,
    holds: sameWithout(/^spec(\.spec)?\.devices\./),
  },
  {
    reason: "1.36 calls an empty attribute of a constraint invalid",
    step: /resourceclaim(template)?s: /,
    path: /^causes/,
    holds: sameCausesBut(/Attribute FieldValue\w+/, ""),
  },
  {
    reason: "1.36 does not validate generateName of some kinds",
    step: /(replicationcontrollers|deviceclasses|networkpolicies): .*generateName = "A_b!"/,
  },
  {
    reason: "in 1.36 parts of a suspended job's template can change",
    step: /(updates|replacements) batch\/v1\/jobs: .*spec(\.template| = )/,
  },
  {
    reason: "1.36 checks the range of an integer in a custom resource also without a format",
    step: /^(nulls|requests custom resources)/,
    path: /^causes/,
    holds: sameWithout(/^(<nil>|status) FieldValueInvalid/),
  },
  {
    reason: "1.36 treats some empty lists and maps in another way",
    step: /storageclasses: .*parameters = \{\}|resourceslices: .*(sharedCounters|consumesCounters)/,
  },
  {
    reason: "1.36 warns of unknown formats in a schema",
    path: /^warnings/,
    holds: sameWithout(/unrecognized format/),
  },
  {
    reason: "1.36 gives a DeviceTaintRule a status",
    step: /devicetaintrules/,
    path: /\.status$/,
    holds: (theirs) => theirs === undefined,
  },
  {
    reason: "1.36 gives a DeviceTaintRule a status",
    step: /^lives \S+devicetaintrules: (get|replace) status/,
  },
];

/** With 1.34 and 1.36: the source of 1.37 decides. */
const OF_1_37: readonly Known[] = [
  {
    reason: "1.37 counts the generations of autoscalers",
    step: /horizontalpodautoscalers|autoscal/,
    path: /metadata\.generation$|observedGeneration( \d+)?$/,
    holds: (theirs) => theirs === undefined,
  },
  {
    reason: "1.37 counts the generations of autoscalers",
    step: /horizontalpodautoscalers: .*metadata\.generation = /,
  },
  {
    reason: "1.37 names each immutable field of a StatefulSet",
    step: /statefulsets/,
    path: /^causes/,
    holds: sameWithout(
      /^spec FieldValueForbidden|^spec\.(selector|serviceName|podManagementPolicy|volumeClaimTemplates) FieldValueInvalid/,
    ),
  },
  {
    reason: "1.37 gives a CSINode a status",
    step: /csinodes/,
    path: /\.status$/,
    holds: (theirs) => theirs === undefined,
  },
  {
    reason: "1.37 has renamed nodeAllocatableResourceMappings of devices",
    step: /resourceslices: .*\.nodeAllocatableResourceMappings/,
  },
  {
    reason: "1.37 sets the condition Unused of bound claims only, and ScaledToZero of autoscalers",
    path: /conditions\[(Unused|ScaledToZero)\]/,
  },
  {
    reason: "1.37 replaces the unavailable pods of a parallel StatefulSet, where 1.36 is stuck",
    step: /^manifests bad_rollout: 3_mended/,
    path: /^(\w+\/db\b|Event \S+ \w+\/db\b)/,
  },
  {
    reason: "1.37 has more columns for CustomResourceDefinitions",
    step: /customresourcedefinitions: table$/,
  },
  {
    reason: "1.37 is another version",
    step: /GET \/version$/,
  },
];

/** Balsa does this on purpose, or the result is the same for a client. */
const CHOSEN: readonly Known[] = [
  {
    reason: "Accept: application/* means JSON too, which upstream's router refuses",
    step: /^formats application\/\*: /,
    path: /^code/,
  },
  {
    reason: "a body of null is refused before its name is looked for",
    step: /^requests formats: POST configmaps "null"/,
  },
  {
    reason: "upstream labels the JSON index of OpenAPI 3 as text/plain",
    step: /^formats .*: \/openapi\/v3$/,
    path: /^type/,
  },
  {
    reason: "a 406 has a Status in the accepted format; upstream's is JSON or empty",
    step: /^formats .*: \/(apis?|version|openapi)/,
    path: /^(type|mark)/,
  },
  {
    reason: "upstream answers with JSON where lists of metadata are accepted as protobuf",
    step: /^formats .*protobuf;as=PartialObjectMetadata/,
  },
  {
    reason: "upstream answers 500 to applied values that are not of their types (Apply in " +
      "staging/src/k8s.io/apimachinery/pkg/util/managedfields/internal/structuredmerge.go)",
    step: /^nulls .*: apply /,
    path: /^causes$/,
    holds: (theirs) => theirs.length === 0,
  },
  {
    reason: "client-go names the request in its message about an API that is not there " +
      "(newUnstructuredResponseError in staging/src/k8s.io/client-go/rest/request.go)",
    step: /^controllers autoscaler: /,
    path: /ScalingActive\]\.message/,
  },
  {
    reason: "a Deployment's condition can name the earlier ReplicaSet or reason, since upstream " +
      "does not repeat a refused write of it (getNewReplicaSet in pkg/controller/deployment/sync.go)",
    step: /^(controllers|manifests) /,
    path: /^Deployment\S+ \.status\.conditions\[Progressing\]\.(reason|message)/,
  },
  {
    reason: "upstream's rows of IP addresses have a cell more than the table has columns " +
      "(printIPAddress in pkg/printers/internalversion/printers.go)",
    step: /ipaddresses: table$/,
    path: /^body\.rows/,
  },
  {
    reason: "upstream reviews the deletion of a pod twice, when it marks and when it removes it " +
      "(Delete in staging/src/k8s.io/apiserver/pkg/registry/generic/registry/store.go)",
    step: /^webhooks .*: delete a pod: reviews/,
  },
  {
    reason: "upstream makes the metadata of a DaemonSet from its internal type, which lacks one " +
      "annotation (pkg/apis/apps/v1/conversion.go)",
    step: /^lives apps\/v1\/daemonsets: metadata$/,
  },
  {
    reason:
      "upstream panics for a success policy without completions (validateSuccessPolicyRule in " +
      "pkg/apis/batch/validation/validation.go)",
    step: /jobs: spec\.completions = undefined/,
  },
  {
    reason:
      "upstream confuses a service's name and namespace (callers of ValidateWebhookService in " +
      "pkg/apis/admissionregistration/validation/validation.go)",
    step: /webhookconfigurations: /,
    path: /^causes/,
    holds: sameCausesBut(/service\.name(space)?/, ""),
  },
  {
    reason: "upstream answers 500 to an update with the same node port twice " +
      "(pkg/registry/core/service/storage/alloc.go)",
    step: /^replacements services: spec\.ports = /,
    path: /^causes/,
  },
  {
    reason: "upstream keeps using a token for ten seconds after its account was deleted",
    step: /accounts and tokens: briefly GET pods/,
    path: /^(code|reason)$/,
  },
  {
    reason: "reviews name one of several bindings, and rules in any order",
    step: /reviews/,
    path:
      /^body\.(status\.(reason|error|authenticated|nonResourceRules|resourceRules)|spec\.namespace)/,
  },
  {
    reason: "a write to a subresource never creates an object; upstream tries it for Services",
    step: /PATCH:apply services\/new\/status/,
  },
  {
    reason: "upstream responds with 500 to an apply on a custom resource's scale",
    step: /custom resource: apply metadata by scale$/,
  },
  {
    reason: "in 1.34, DeviceTaintRules have no status subresource",
    step: /devicetaintrules: .* by status$/,
  },
  {
    reason: "descriptions of columns are shorter",
    path: /columnDefinitions\[\d+\]\.description$/,
  },
  {
    reason: "Balsa also watches one object by its own path",
    step: /watch configmaps\/w0/,
  },
  {
    reason: "Balsa ends a watch from a future resourceVersion after 3 s; upstream does that only " +
      "with sendInitialEvents (staging/src/k8s.io/apiserver/pkg/storage/cacher/cacher.go)",
    step: /watch configmaps\?watch=1&resourceVersion=99999999$/,
    holds: (theirs, ours) =>
      theirs?.length === 0 && JSON.stringify(ours).includes("ResourceVersionTooLarge"),
  },
  {
    reason: "upstream answers 500 without a reason to some wrong requests, such as malformed " +
      "patches (ErrorToAPIStatus in staging/src/k8s.io/apiserver/pkg/endpoints/handlers/" +
      "responsewriters/status.go)",
    path: /^(code|reason)$/,
    holds: (theirs, ours) =>
      (theirs === 500 && ours >= 400 && ours < 500) || (theirs === "" && typeof ours === "string"),
  },
  {
    reason: "Balsa keeps the taint not-ready until a node has reported its conditions",
    step: /updates nodes: .*spec\.taints/,
  },
  {
    reason: "Balsa redirects a browser from / to its web UI",
    step: /^formats text\/html: \/$/,
  },
  {
    reason: "Balsa's descriptions of fields are its own",
    step: /^requests cluster: kubectl explain /,
    path: /^printed/,
  },
  {
    reason: "kubectl prints a message that has another wording",
    step: /^requests objects: kubectl (create token|apply -f - .*a: 5)/,
    path: /^complained/,
  },
];

/** The two clusters are configured differently, or the response depends on timing. */
const CIRCUMSTANCES: readonly Known[] = [
  {
    reason: "the components of the real cluster listen on other ports than upstream expects",
    step: /componentstatuses/,
  },
  {
    reason: "`balsa up` also serves metrics and shows its components as pods",
    step: /^(requests cluster: kubectl (top|describe node|api-versions)|manifests scaling: )/,
  },
  {
    reason: "programs built from OpenShift's sources have a role for /.well-known",
    step: /kubectl auth can-i --list/,
    holds: sameWithout(/^\[\/\.well-known(\/\*)?\]/),
  },
  {
    reason: "a controller or the clock of one cluster was ahead",
    step:
      /^(lives persistentvolume(claim)?s: delete, dry run|controllers deployment stuck: a second bad one|requests watches: .*(allowWatchBookmarks|timeoutSeconds=1|resourceVersion=1$))/,
  },
  {
    reason: "a controller or the clock of one cluster was ahead",
    step: /^controllers (jobs done: GET \S+jobs\/ttl|disruption budgets: .*\{second\}\/eviction)/,
  },
  {
    reason: "upstream reports no created pod if it cannot yet update the pod's new claim " +
      "(CreateStatefulPod in pkg/controller/statefulset/stateful_pod_control.go)",
    path: /^Event statefulset-controller .* SuccessfulCreate Create Pod /,
    holds: (theirs) => theirs === undefined,
  },
  {
    reason: "upstream notices later that the pods of a deleted namespace no longer exist",
    step: /^requests namespace life: (briefly )?GET \S+-x(\/configmaps)?$/,
  },
  {
    reason: "upstream mirrors the addresses of Endpoints in any order",
    step: /^controllers services and slices: /,
    path: /^EndpointSlice\/manual-\S+ \.endpoints/,
  },
];

export const KNOWN: readonly Known[] = [
  ...OF_1_37,
  ...CHOSEN,
  ...CIRCUMSTANCES,
  ...OF_1_36,
  ...OF_OUTGOING,
];

/** @returns the reason, or undefined for a fault. @param step suite, case and label */
export function reasonFor(step: string, { path, theirs, ours }: Difference): string | undefined {
  return KNOWN.find((known) =>
    (known.path?.test(path) ?? true) && (known.step?.test(step) ?? true) &&
    (known.holds?.(theirs, ours) ?? true)
  )?.reason;
}
