/** Differences that are not faults. Each row needs a reason; faults don't belong here. */
import type { Difference } from "./essence.ts";
import type { Json } from "./peer.ts";

interface Known {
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

/** 1.34 answers, and a later release does as Balsa does: the source of 1.37 decides. */
const NEWER: readonly Known[] = [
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
    reason: "the scheduler of 1.36 has other messages about claims and preemption",
    path: /conditions\[PodScheduled\]\.message/,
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
    reason: "1.36 requires the reference of an image volume also when a pod is updated " +
      "(ValidateUpdate in pkg/registry/core/pod/strategy.go)",
    step: /(updates|replacements) pods/,
    path: /^causes/,
    holds: sameWithout(/image\.reference FieldValueRequired/),
  },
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
    reason: "device taints have the effect None since 1.35",
    step: /(devicetaintrules|resourceslices): .*effect = "None"/,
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
    reason: "1.37 sets the condition Unused of claims, and ScaledToZero of autoscalers",
    path: /conditions\[(Unused|ScaledToZero)\]/,
  },
  {
    reason: "1.37 gives a CSINode and a DeviceTaintRule a status",
    step: /csinodes|devicetaintrules/,
    path: /\.status$/,
    holds: (theirs) => theirs === undefined,
  },
  {
    reason: "1.37 gives a CSINode and a DeviceTaintRule a status",
    step: /^lives \S+devicetaintrules: (get|replace) status/,
  },
  {
    reason: "1.37 has a default for preventPodSchedulingIfMissing of CSI drivers",
    path: /spec\.preventPodSchedulingIfMissing$/,
    holds: (theirs, ours) => theirs === undefined && ours === false,
  },
  {
    reason: "1.37 has more columns for CustomResourceDefinitions",
    step: /customresourcedefinitions: table$/,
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
    reason: "controllers write to some objects sooner or later",
    step:
      /^(lives|(mixed-)?updates|replacements) (nodes|resourcequotas|persistentvolume\w*|autoscaling\S+|\S+(servicecidrs|admissionpolicies)): /,
    path: /^body\.(metadata\.(annotations|finalizers|deletion)|spec\.(taints|podCIDR)|status)/,
  },
  {
    reason: "messages show an empty list as it was sent or as none",
    path: /^complained/,
    holds: sameBut(/Invalid value: (\[\]|null)/g),
  },
  {
    reason: "Balsa gives a new node its blocks of addresses and its taint at once",
    step: /updates nodes: /,
    path: /^causes/,
    holds: sameWithout(/podCIDRs|taints/),
  },
  {
    reason: "Balsa gives a new node its blocks of addresses and its taint at once",
    step: /updates nodes: spec( =|\.podCIDR|\.taints)/,
  },
  {
    reason:
      "an empty list or map is decoded as an unset one, where upstream's checks for nil and " +
      "reflect.DeepEqual tell them apart (pkg/apis/core/validation/validation.go and others)",
    step: /= (\[\]|\{\})(;|$)/,
  },
  {
    reason:
      "an empty list is decoded as an unset one, so that its change makes no new generation " +
      "(PrepareForUpdate in pkg/registry/networking/networkpolicy/strategy.go)",
    step: /^applies .* networking\.k8s\.io\/v1\/networkpolicies/,
    path: /^body\.metadata\.generation$/,
  },
  {
    reason: "expressions are compiled once the rest of the object is valid",
    path: /^causes/,
    holds: sameWithout(/([eE]xpression|\.rule) FieldValueInvalid/),
  },
  {
    reason: "documents about the API are JSON, whatever a request accepts",
    step: /^formats .*: \/(apis?|version|openapi)/,
    path: /^(type|code|mark)/,
  },
  {
    reason: "Balsa serves CBOR, which upstream keeps behind a feature gate",
    step: /^formats application\/cbor/,
  },
  {
    reason: "tables of meta.k8s.io/v1beta1, for clients of before 1.15, are not served",
    step: /^formats .*as=Table;v=v1beta1/,
  },
  {
    reason: "upstream answers with JSON where lists of metadata are accepted as protobuf",
    step: /^formats .*protobuf;as=PartialObjectMetadata/,
  },
  {
    reason:
      "upstream answers 500 where the request is wrong, such as a version that is no number " +
      "(ParseResourceVersion in staging/src/k8s.io/apiserver/pkg/storage/api_object_versioner.go)",
    path: /^(\[0\]\.)?(code|reason|message|body)$/,
    holds: (theirs, ours) =>
      /^Internal Server Error/.test(theirs) ||
      (theirs === 500 && ours >= 400 && ours < 500) || (!theirs && typeof ours === "string") ||
      (typeof theirs === "string" && typeof ours === "string" && /ParseUint/.test(theirs)),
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
    reason: "the components of the real cluster listen on other ports than upstream expects",
    step: /componentstatuses/,
  },
  {
    reason: "some definitions and objects that are wrong in several ways name other causes",
    step: /^requests (custom resources|ratcheting|pod subresources)/,
    path: /^causes$/,
    holds: sameWithout(/^(status\.storedVersions|spec\.(name|nodeName|size)|<nil>) /),
  },
  {
    reason: "Balsa has replaced the first pod before the second eviction is decided",
    step: /briefly POST pods\/\{second\}\/eviction/,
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
    reason: "versions differ on purpose",
    step: /GET \/version$/,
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
    reason: "descriptions of columns are shorter",
    path: /columnDefinitions\[\d+\]\.description$/,
  },
  {
    reason: "a dry run also checks the range of node ports",
    step: /nodePort("?:\s*5\b| = )/,
  },
  {
    reason: "Balsa also watches one object by its own path",
    step: /watch configmaps\/w0/,
  },
  {
    reason: "the labels that a job has from its template are validated in both places",
    step: /jobs: metadata\.name/,
    path: /^causes/,
    holds: sameWithout(/^metadata\.labels/),
  },
];

/** Upstream can do more. */
const MISSING: readonly Known[] = [
  {
    reason: "the right to use devices as an administrator is checked once the rest is valid " +
      "(AuthorizedForAdmin in pkg/registry/resource/resourceclaim/strategy.go)",
    step: /resourceclaim(template)?s: /,
    path: /^causes/,
    holds: sameWithout(/adminAccess FieldValueForbidden/),
  },
  {
    reason: "upstream stops at an unsupported field of a schema, and reports it for selectable " +
      "fields too (NewStructural in staging/src/k8s.io/apiextensions-apiserver/pkg/apiserver/" +
      "schema/convert.go)",
    step: /customresourcedefinitions: .*\$ref/,
    path: /^causes/,
    holds: sameWithout(/openAPIV3Schema(\.type FieldValueRequired| FieldValueInvalid)$/),
  },
  {
    reason: "all objects of a namespace are deleted at once, where upstream begins with the pods",
    step: /^requests namespace life/,
    path: /conditions|items/,
  },
];

export const KNOWN: readonly Known[] = [...NEWER, ...CHOSEN, ...MISSING];

/** @returns the reason, or undefined for a fault. @param step suite, case and label */
export function reasonFor(step: string, { path, theirs, ours }: Difference): string | undefined {
  return KNOWN.find((known) =>
    (known.path?.test(path) ?? true) && (known.step?.test(step) ?? true) &&
    (known.holds?.(theirs, ours) ?? true)
  )?.reason;
}
