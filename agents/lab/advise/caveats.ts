/** PURE. The assumptions on which one verdict rests, because a fork can't know the facts. */
import { isConditionTrue } from "../../api/conditions.ts";
import type { KubeObject } from "../../api/meta.ts";
import * as rows from "../../api/resources.ts";
import { matchesLabelSelector } from "../../api/selector.ts";
import { storageKey, storagePrefix } from "../../apiserver/registry.ts";
import { resourceName } from "../../client/informer_set.ts";
import { requiredBy } from "../fork/copy/implied_references.ts";
import { findObject } from "../fork/find_object.ts";
import { counted, listed } from "../fork/format_report.ts";
import {
  decodeEntry,
  type Image,
  mentions,
  nameOf,
  objectsOf,
  type Origin,
} from "../fork/image.ts";
import { DECISIVE } from "../fork/omissions.ts";
import { heldPodsOf } from "./rollouts.ts";

/** Resources that can prevent a pod's creation or placement. */
const RESTRICTING = [
  ...[rows.resourceQuotas, rows.limitRanges, rows.namespaces, rows.runtimeClasses],
  ...[rows.persistentVolumeClaims, rows.persistentVolumes, rows.storageClasses, rows.csiNodes],
].map(resourceName);
const REFERRED = [rows.serviceAccounts, rows.configMaps, rows.storageClasses];

/** The resources that can prevent a drain or a replacement, and could not be read. */
export function unreadOf({ unread }: Origin): string[] {
  return DECISIVE.map(resourceName).filter((name) => unread.has(name));
}

export function withoutBudgets({ lacking }: Origin): string[] {
  return lacking.has(resourceName(rows.disruptionBudgets))
    ? ["Note: the saved cluster has no PodDisruptionBudget; any that were not saved don't apply."]
    : [];
}

/** @param message the reason why a pod was not created or started */
export function caveatsOfFailure(message: string | undefined, { lacking }: Origin): string[] {
  const [, kind, name] = /(\w+) "([^"]*)" not found/.exec(message ?? "") ?? [];
  const resource = REFERRED.find((it) => it.kind.toLowerCase() === kind);
  if (resource === undefined || !lacking.has(resourceName(resource))) return [];
  return [`the ${resource.plural} of the cluster were not copied, so ${name} might exist there`];
}

export function otherScheduler({ spec }: KubeObject, { omissions }: Origin): string[] {
  const { schedulerName: name = "default-scheduler" } = spec;
  const isUnknown = name !== "default-scheduler" &&
    omissions.some(({ what }) => what.startsWith("other schedulers"));
  return isUnknown ? [`the default scheduler has taken the place of ${name}`] : [];
}

/** @returns a function that finds the caveats for the new pods of a workload */
export function newPodCaveats(origin: Origin, image: Image) {
  const hooks = [rows.mutatingWebhookConfigurations, rows.validatingWebhookConfigurations]
    .flatMap((resource) => objectsOf(image, resource))
    .flatMap(({ webhooks = [] }): KubeObject[] => webhooks)
    .filter(({ rules = [] }) => rules.some(matchesNewPods));
  const unread = RESTRICTING.filter((name) => origin.unread.has(name));
  const unknownSecrets = secretFinder(origin, image);
  return (workload: KubeObject, pods: string = "the pods"): string[] => {
    const pod = workload.kind === "Pod" ? workload : workload.spec?.template;
    if (pod?.spec?.containers === undefined) return [];
    const namespace = findObject(image.entries, rows.namespaces, {
      name: workload.metadata.namespace,
    });
    const called = hooks.filter(({ namespaceSelector = {}, objectSelector = {} }) =>
      matchesLabelSelector(namespaceSelector, namespace?.metadata.labels) &&
      matchesLabelSelector(objectSelector, pod.metadata?.labels)
    ).map(({ name }) => name);
    const secrets = unknownSecrets(pod, workload.metadata.namespace);
    const needed = `Secrets are not read, and ${pods} start only with ${listed(secrets)}`;
    return [
      ...secrets.length > 0 ? [needed] : [],
      ...called.length > 0 ? [`webhooks can change or reject the pods: ${listed(called)}`] : [],
      ...unread.length > 0 ? [`${listed(unread)} could not be read`] : [],
      ...otherScheduler(pod, origin),
    ];
  };
}

/** @returns the reason why a complete rollout does not show that an applied object works */
export function untriedOf(object: KubeObject, { entries }: Image): string[] {
  const { kind, spec, status } = object;
  const name = `${kind} ${nameOf(object)}`;
  if (kind === "CronJob") return [`no Job of ${name} was tried; balsa advise fit tries one`];
  if (["StatefulSet", "DaemonSet"].includes(kind!) && heldPodsOf(object) > 0) {
    return [
      `the update strategy of ${name} leaves ${counted(heldPodsOf(object), "pod")} with an ` +
      "earlier template; balsa advise fit tries the new one for all",
    ];
  }
  if (kind !== "PersistentVolumeClaim" || status?.phase === "Bound") return [];
  const { storageClassName } = spec;
  return storageClassName && !findObject(entries, rows.storageClasses, { name: storageClassName })
    ? [`${name} is not bound: the copy has no StorageClass ${storageClassName}`]
    : [];
}

/** A Secret is known to exist if the fork has it, or if a pod of the original is ready with it. */
function secretFinder({ image: { entries: original } }: Origin, { entries }: Image) {
  const namesOf = ({ spec }: KubeObject) => requiredBy(spec, "secret").map(({ name }) => name);
  const isInUse = (namespace: string, name: string) => {
    const prefix = storageKey(storagePrefix(rows.pods), namespace, "");
    return original.entries().some(([key, entry]) => {
      if (!key.startsWith(prefix) || !mentions(entry, `"${name}"`)) return false;
      const pod = decodeEntry(entry);
      return isConditionTrue(pod.status?.conditions, "Ready") && namesOf(pod).includes(name);
    });
  };
  return (pod: KubeObject, namespace = ""): string[] =>
    [...new Set(namesOf(pod))].filter((name) =>
      !findObject(entries, rows.secrets, { namespace, name }) && !isInUse(namespace, name)
    );
}

function matchesNewPods({ apiGroups = [], operations = [], resources = [] }: KubeObject): boolean {
  const has = (list: readonly string[], ...wanted: string[]) =>
    ["*", ...wanted].some((it) => list.includes(it));
  return has(apiGroups, "") && has(operations, "CREATE") && has(resources, "pods", "*/*");
}
