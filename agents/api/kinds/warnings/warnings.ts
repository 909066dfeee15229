/**
 * Warnings for clients that write an object which is valid, but may not work as expected. One row
 * for each kind.
 * Source: WarningsOnCreate and WarningsOnUpdate of pkg/registry (v1.36).
 */
import type { KubeObject } from "../../meta.ts";
import {
  nodeWarnings,
  quotaWarnings,
  resourceSliceWarnings,
  runtimeClassWarnings,
  serviceAccountWarnings,
  webhookConfigurationWarnings,
} from "./cluster.ts";
import { addressWarnings } from "./addresses.ts";
import type { Warnings } from "./contract.ts";
import { definitionWarnings } from "./definitions.ts";
import {
  endpointSliceWarnings,
  endpointsWarnings,
  ingressWarnings,
  loadBalancerWarnings,
  networkPolicyWarnings,
  serviceWarnings,
} from "./networking.ts";
import {
  claimWarnings,
  csiDriverWarnings,
  storageCapacityWarnings,
  storageClassWarnings,
  volumeWarnings,
} from "./storage.ts";
import {
  cronJobWarnings,
  daemonSetWarnings,
  jobWarnings,
  podObjectWarnings,
  podTemplateWarnings,
  replicatedWarnings,
  replicationControllerWarnings,
  statefulSetWarnings,
} from "./workloads.ts";

/** By group, plural and subresource, as in `apps/deployments`. */
const WARNINGS: Readonly<Record<string, Warnings>> = {
  "/pods": podObjectWarnings,
  "/pods/status": (pod) =>
    (["podIPs", "hostIPs"] as const).flatMap((list) =>
      ((pod.status?.[list] ?? []) as readonly { readonly ip: string }[]).flatMap(({ ip }, index) =>
        addressWarnings(`status.${list}[${index}].ip`, ip)
      )
    ),
  "/podtemplates": podTemplateWarnings,
  "/replicationcontrollers": replicationControllerWarnings,
  "/nodes": nodeWarnings,
  "/services": serviceWarnings,
  "/services/status": loadBalancerWarnings,
  "/endpoints": endpointsWarnings,
  "/persistentvolumes": volumeWarnings,
  "/persistentvolumeclaims": claimWarnings,
  "/resourcequotas": quotaWarnings,
  "/serviceaccounts": serviceAccountWarnings,
  "admissionregistration.k8s.io/mutatingwebhookconfigurations": webhookConfigurationWarnings,
  "admissionregistration.k8s.io/validatingwebhookconfigurations": webhookConfigurationWarnings,
  "apiextensions.k8s.io/customresourcedefinitions": definitionWarnings,
  "apps/daemonsets": daemonSetWarnings,
  "apps/deployments": replicatedWarnings,
  "apps/replicasets": replicatedWarnings,
  "apps/statefulsets": statefulSetWarnings,
  "batch/cronjobs": cronJobWarnings,
  "batch/jobs": jobWarnings,
  "discovery.k8s.io/endpointslices": endpointSliceWarnings,
  "networking.k8s.io/ingresses": ingressWarnings,
  "networking.k8s.io/ingresses/status": loadBalancerWarnings,
  "networking.k8s.io/networkpolicies": networkPolicyWarnings,
  "node.k8s.io/runtimeclasses": runtimeClassWarnings,
  "resource.k8s.io/resourceslices": resourceSliceWarnings,
  "storage.k8s.io/csidrivers": csiDriverWarnings,
  "storage.k8s.io/csistoragecapacities": storageCapacityWarnings,
  "storage.k8s.io/storageclasses": storageClassWarnings,
};

interface WarningParts {
  readonly resource: { readonly group: string; readonly plural: string };
  /** "" = the object itself. */
  readonly subresource: string;
  readonly object: KubeObject;
  readonly old: KubeObject | null;
}

const NONE: Warnings = () => [];
/** Cached by resource, to avoid building and hashing a key for each request. */
const ofResources = new WeakMap<object, Warnings>();

export function warningsAbout(
  { resource, subresource, object, old }: WarningParts,
): readonly string[] {
  const key = () => `${resource.group}/${resource.plural}`;
  if (subresource !== "") return WARNINGS[`${key()}/${subresource}`]?.(object, old) ?? [];
  let warnings = ofResources.get(resource);
  if (warnings === undefined) ofResources.set(resource, warnings = WARNINGS[key()] ?? NONE);
  return warnings(object, old);
}
