/**
 * Names of resources, in the limits of containers, pods and namespaces.
 * Source: pkg/apis/core/helper, validateResourceName, validateContainerResourceName (v1.36).
 */
import { checkQualifiedName } from "../../names.ts";
import type { Problems } from "../problems.ts";

/** Resources that are counted, and can't be divided. */
export const COUNTED: readonly string[] = [
  "pods",
  "resourcequotas",
  "services",
  "replicationcontrollers",
  "secrets",
  "configmaps",
  "persistentvolumeclaims",
  "services.nodeports",
  "services.loadbalancers",
];
/** Compute resources of containers that quotas measure. */
export const COMPUTE: readonly string[] = [
  "cpu",
  "memory",
  "limits.cpu",
  "limits.memory",
  "requests.cpu",
  "requests.memory",
];
const OF_QUOTAS: ReadonlySet<string> = new Set([
  ...COUNTED,
  ...COMPUTE,
  "ephemeral-storage",
  "requests.storage",
  "requests.ephemeral-storage",
  "limits.ephemeral-storage",
]);
const OF_CONTAINERS: ReadonlySet<string> = new Set(["cpu", "memory", "ephemeral-storage"]);

export function isHugePages(name: string): boolean {
  return name.startsWith("hugepages-");
}

/** True if quotas support this name without a prefix. */
export function isOfQuotas(name: string): boolean {
  return OF_QUOTAS.has(name) || isHugePages(name) || name.startsWith("requests.hugepages-");
}

/** True if the resource is native: without a prefix, or with that of kubernetes.io. */
function isNative(name: string): boolean {
  return !name.includes("/") || name.includes("kubernetes.io/");
}

/** Requests of other resources must equal their limits. */
export function allowsOvercommit(name: string): boolean {
  return isNative(name) && !isHugePages(name);
}

/** True if the amount must be an integer: objects, and extended resources. */
export function isWhole(name: string): boolean {
  return COUNTED.includes(name) || isExtended(name);
}

/** True for the name of an extended resource, such as `example.com/gpu`. */
export function isExtended(name: string): boolean {
  if (isNative(name) || name.startsWith("requests.")) return false;
  return checkQualifiedName(`requests.${name}`).length === 0;
}

export function validateResourceName(problems: Problems, at: string, name: string): void {
  const faults = checkQualifiedName(name);
  for (const detail of faults) problems.invalid(at, name, detail);
  const isStandard = isOfQuotas(name) || name === "storage";
  if (faults.length === 0 && !name.includes("/") && !isStandard) {
    problems.invalid(at, name, "must be a standard resource type or fully qualified");
  }
}

export function validateQuotaResourceName(problems: Problems, at: string, name: string): void {
  validateResourceName(problems, at, name);
  if (!name.includes("/") && !isOfQuotas(name)) {
    problems.invalid(at, name, "must be a standard resource for quota");
  }
}

export function validateContainerResourceName(problems: Problems, at: string, name: string): void {
  validateResourceName(problems, at, name);
  if (!name.includes("/")) {
    if (OF_CONTAINERS.has(name) || isHugePages(name)) return;
    problems.invalid(at, name, "must be a standard resource for containers");
  } else if (!isNative(name) && !isExtended(name)) {
    problems.invalid(at, name, "doesn't follow extended resource name standard");
  }
}
