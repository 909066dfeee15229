/**
 * Checks requests and limits of containers and pods.
 * Source: validateResourceRequirements, validatePodResources (v1.36).
 */
import { canonicalQuantity, compareQuantities, nanosOf, parseQuantity } from "../../quantity.ts";
import type { PodSpec, ResourceRequirements } from "../../schema/generated/core_v1.ts";
import {
  allowsOvercommit,
  isHugePages,
  isWhole,
  validateContainerResourceName,
  validateResourceName,
} from "../core/resource_names.ts";
import type { Problems } from "../problems.ts";
import { checkNonNegative, checkWhole } from "../quantities.ts";
import { validateClaimUses } from "./validate_devices.ts";
import { containersTotal } from "./totals.ts";

/** The last is a prefix for pages of any size. */
const POD_RESOURCES = ["cpu", "hugepages-", "memory"];

type Amount = string | number;
type NameCheck = (problems: Problems, at: string, name: string) => void;

export function validateContainerResources(
  problems: Problems,
  path: string,
  requirements: ResourceRequirements | undefined,
): void {
  validateRequirements(problems, path, requirements ?? {}, validateContainerResourceName);
}

function validateRequirements(
  problems: Problems,
  path: string,
  { limits = {}, requests = {} }: ResourceRequirements,
  checkName: NameCheck,
): void {
  for (const [field, list] of Object.entries({ limits, requests })) {
    for (const [name, amount] of Object.entries(list)) {
      const at = `${path}.${field}[${name}]`;
      checkName(problems, at, name);
      if (checkNonNegative(problems, at, amount) && isWhole(name)) {
        checkWhole(problems, at, amount);
      }
      if (isHugePages(name)) validatePages(problems, at, name, amount);
    }
  }
  for (const [name, amount] of Object.entries(requests)) {
    validateAgainstLimit(problems, path, { name, amount, limit: limits[name] });
  }
  const names = [...Object.keys(limits), ...Object.keys(requests)];
  if (names.some(isHugePages) && !names.includes("cpu") && !names.includes("memory")) {
    problems.forbidden(path, "HugePages require cpu or memory");
  }
}

function validatePages(problems: Problems, at: string, name: string, amount: Amount): void {
  const size = parseQuantity(name.slice("hugepages-".length));
  const isDivisible = size.kind === "ok" && size.quantity.nanos > 0n &&
    nanosOf(amount) % size.quantity.nanos === 0n;
  if (isDivisible) return;
  const shown = canonicalQuantity(amount);
  problems.invalid(at, shown, `${shown} is not positive integer multiple of ${name}`);
}

interface Request {
  readonly name: string;
  readonly amount: Amount;
  readonly limit: Amount | undefined;
}

function validateAgainstLimit(problems: Problems, path: string, request: Request): void {
  const { name, amount, limit } = request;
  if (limit === undefined) {
    if (allowsOvercommit(name)) return;
    const detail = "Limit must be set for non overcommitable resources";
    return problems.required(`${path}.limits`, detail);
  }
  const order = compareQuantities(amount, limit);
  const isExact = !allowsOvercommit(name);
  if (order <= 0 && !(isExact && order !== 0)) return;
  const bound = isExact ? "equal to" : "less than or equal to";
  const detail = `must be ${bound} ${name} limit of ${canonicalQuantity(limit)}`;
  problems.invalid(`${path}.requests`, canonicalQuantity(amount), detail);
}

const validatePodResourceName: NameCheck = (problems, at, name) => {
  const before = problems.errors.length;
  validateResourceName(problems, at, name);
  if (problems.errors.length > before) return;
  const isKnown = name === "cpu" || name === "memory" || isHugePages(name);
  if (!isKnown) problems.notSupported(at, name, POD_RESOURCES);
};

/** Resources of the pod as a whole. */
export function validatePodResources(problems: Problems, at: string, spec: PodSpec): void {
  const { resources } = spec;
  if (resources === undefined) return;
  if (spec.os?.name === "windows") {
    return problems.forbidden(at, "may not be set for a windows pod");
  }
  if (resources.claims !== undefined) {
    problems.forbidden(`${at}.claims`, "claims may not be set for Resources at pod-level");
    const known = new Set((spec.resourceClaims ?? []).map(({ name }) => name));
    validateClaimUses(problems, `${at}.claims`, resources, known);
  }
  validateRequirements(problems, at, resources, validatePodResourceName);
  validateSums(problems, at, spec);
}

/**
 * The sum of the containers' requests must not exceed the pod's request, and no container's limit
 * may exceed the pod's.
 */
function validateSums(problems: Problems, at: string, spec: PodSpec): void {
  const { limits = {}, requests = {} } = spec.resources ?? {};
  const containers = spec.containers ?? [];
  const all = [...containers, ...spec.initContainers ?? []].flatMap(({ resources }) =>
    Object.values({ ...resources?.requests })
  );
  const isValid = all.every((amount) => canonicalQuantity(amount) !== null);
  const sums = isValid ? containersTotal(spec, "requests") : {};
  for (const [name, amount] of Object.entries(requests)) {
    const sum = sums[name] ?? "0";
    if (compareQuantities(sum, amount) <= 0) continue;
    const detail = `must be greater than or equal to aggregate container requests of ${sum}`;
    problems.invalid(`${at}.requests[${name}]`, canonicalQuantity(amount), detail);
  }
  containers.forEach((container, index) => {
    for (const [name, amount] of Object.entries(container.resources?.limits ?? {})) {
      const limit = limits[name];
      if (limit === undefined || compareQuantities(amount, limit) <= 0) continue;
      const detail = `must be less than or equal to pod limits of ${canonicalQuantity(limit)}`;
      const path = `${at}.containers[${index}][${name}].limits`;
      problems.invalid(path, canonicalQuantity(amount), detail);
    }
  });
}
