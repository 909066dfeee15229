/**
 * Validation of a pod's status.
 * Source: ValidatePodStatusUpdate, ContainerShouldRestart (v1.36).
 */
import { checkAddress, parseAddress } from "../../ip.ts";
import { checkDns1123Subdomain, checkQualifiedName, rangeMessage } from "../../names.ts";
import type { FieldError } from "../../resource.ts";
import type {
  Container,
  ContainerStatus,
  Pod,
  PodCondition,
  PodIP,
  PodSpec,
} from "../../schema/generated/core_v1.ts";
import { Problems } from "../problems.ts";
import { validateClaimStatuses } from "./validate_devices.ts";
import { validateResourceHealth } from "./validate_health.ts";
import { validateAnnotationsKept } from "./validate_update.ts";

/** An update through the status subresource. */
export function validatePodStatusUpdate(pod: Pod, old: Pod): FieldError[] {
  const problems = new Problems();
  const { spec, status = {} } = pod;
  const before = old.status ?? {};
  if (pod.metadata.annotations !== old.metadata.annotations) {
    validateAnnotationsKept(problems, pod, old);
  }
  if ((spec.nodeName ?? "") !== (old.spec.nodeName ?? "")) {
    problems.forbidden("status.nodeName", "may not be changed directly");
  }
  if (before.qosClass !== undefined) {
    problems.immutable("status.qosClass", status.qosClass, before.qosClass);
  }
  const { nominatedNodeName: nominated } = status;
  if (nominated && nominated !== before.nominatedNodeName) {
    const path = "status.nominatedNodeName";
    problems.checkName(path, nominated, checkDns1123Subdomain);
    if (old.spec.nodeName) {
      problems.forbidden(path, "may not be set on pods that are already bound to a node");
    }
  }
  const { observedGeneration = 0 } = status;
  if (observedGeneration < 0) {
    problems.invalid("status.observedGeneration", observedGeneration, NEGATIVE);
  }
  status.conditions?.forEach(({ type, observedGeneration = 0 }, index) => {
    if (observedGeneration < 0) {
      problems.invalid(
        `status.conditions[${index}].observedGeneration`,
        observedGeneration,
        NEGATIVE,
      );
    }
    if (SYSTEM_CONDITIONS.has(type)) return;
    problems.checkName(`status.conditions[${index}].Type`, type, checkQualifiedName);
  });
  for (const list of STATUS_LISTS) {
    validateRestarts(problems, list, { pod, old });
    if (status[list] === before[list]) continue;
    validateUsers(problems, list, pod);
    validateResourceHealth(problems, list, pod);
  }
  // Values that are shared with the previous version were validated with it.
  if (status.podIPs !== before.podIPs) validateAddresses(problems, "podIPs", status.podIPs);
  if (status.hostIPs !== before.hostIPs) {
    const first = status.hostIPs?.[0]?.ip;
    if (first !== undefined && first !== status.hostIP) {
      problems.invalid("status.hostIPs[0].ip", first, "must be equal to `hostIP`");
    }
    validateAddresses(problems, "hostIPs", status.hostIPs);
  }
  validateClaimStatuses(problems, pod);
  return problems.errors;
}

const NEGATIVE = "must be a non-negative integer";

const SYSTEM_CONDITIONS: ReadonlySet<string> = new Set([
  "PodScheduled",
  "Ready",
  "Initialized",
  "ContainersReady",
]);

function validateAddresses(
  problems: Problems,
  field: "podIPs" | "hostIPs",
  list: readonly PodIP[] = [],
): void {
  const path = `status.${field}`;
  list.forEach(({ ip }, index) => problems.checkName(`${path}[${index}]`, ip, checkAddress));
  if (list.length < 2) return;
  const families = list.map(({ ip }) => parseAddress(ip)?.family);
  if (list.length > 2 || families[0] === families[1]) {
    problems.invalid(path, list, "may specify no more than one IP for each IP family");
  }
}

const STATUS_LISTS = [
  "containerStatuses",
  "initContainerStatuses",
  "ephemeralContainerStatuses",
] as const;

const MAX_USER_ID = 2 ** 32 - 1;

/** An image can have a user whose ID is too large for a security context. */
function validateUsers(problems: Problems, list: (typeof STATUS_LISTS)[number], pod: Pod): void {
  pod.status?.[list]?.forEach(({ user }, index) => {
    if (user?.linux === undefined) return;
    const at = `status.${list}[${index}].user.linux`;
    if (pod.spec.os?.name === "windows") {
      return problems.forbidden(at, "cannot be set for a windows pod");
    }
    const check = (field: string, id = 0) => {
      if (id >= 0 && id <= MAX_USER_ID) return;
      problems.invalid(`${at}.${field}`, id, rangeMessage(0, MAX_USER_ID));
    };
    check("uid", user.linux.uid);
    check("gid", user.linux.gid);
    user.linux.supplementalGroups?.forEach((id, i) => check(`supplementalGroups[${i}]`, id));
  });
}

/** A container that has terminated and is not restarted must not become running again. */
function validateRestarts(
  problems: Problems,
  list: (typeof STATUS_LISTS)[number],
  { pod, old }: { readonly pod: Pod; readonly old: Pod },
): void {
  const before: readonly ContainerStatus[] | undefined = old.status?.[list];
  const now: readonly ContainerStatus[] | undefined = pod.status?.[list];
  if (before === undefined || now === undefined || before === now) return;
  const { spec } = old;
  if (list !== "ephemeralContainerStatuses" && mayAllRestart(spec)) return;
  before.forEach(({ name, state }, index) => {
    const exitCode = state?.terminated?.exitCode;
    if (exitCode === undefined) return;
    const next = now.find((status) => status.name === name);
    if (next === undefined || next.state?.terminated !== undefined) return;
    const container = list === "ephemeralContainerStatuses"
      ? undefined
      : [...spec.containers, ...spec.initContainers ?? []].find((one) => one.name === name);
    if (container !== undefined && mayRestart(container, spec, exitCode)) return;
    const path = `status.${list}[${index}].state`;
    problems.forbidden(path, "may not be transitioned to non-terminated state");
  });
}

function mayAllRestart({ containers, initContainers = [], restartPolicy }: PodSpec): boolean {
  const hasRule = ({ restartPolicyRules }: Container) =>
    restartPolicyRules?.some(({ action }) => action === "RestartAllContainers");
  return restartPolicy === "Always" || containers.some(hasRule) || initContainers.some(hasRule);
}

function mayRestart(container: Container, spec: PodSpec, exitCode: number): boolean {
  const { restartPolicy, restartPolicyRules = [] } = container;
  const rules = restartPolicy === undefined ? [] : restartPolicyRules;
  const rule = rules.find(({ exitCodes }) => {
    const { operator, values = [] } = exitCodes ?? {};
    return operator === "In" ? values.includes(exitCode) : !values.includes(exitCode);
  });
  if (rule?.action === "Restart") return true;
  const policy = restartPolicy ?? spec.restartPolicy ?? "Always";
  return policy === "Always" || (policy === "OnFailure" && exitCode !== 0);
}

/**
 * Retains `observedGeneration` if the client does not know the field and leaves it out.
 * @param pod its status can share parts with the previous one
 */
export function keepObservedGeneration(pod: Pod, old: Pod): void {
  const { status } = pod;
  const before = old.status;
  if (status === undefined || before === undefined || status === before) return;
  const known = before.observedGeneration;
  if (status.observedGeneration === undefined && known !== undefined) {
    pod.status = { ...status, observedGeneration: known };
  }
  const conditions = status.conditions ?? [];
  if (conditions === before.conditions) return;
  const given = new Map(
    (before.conditions ?? []).flatMap(({ type, observedGeneration }) =>
      observedGeneration === undefined ? [] : [[type, observedGeneration] as const]
    ),
  );
  const loses = ({ type, observedGeneration }: PodCondition) =>
    observedGeneration === undefined && given.has(type);
  if (given.size === 0 || !conditions.some(loses)) return;
  const kept = conditions.map((one) =>
    loses(one) ? { ...one, observedGeneration: given.get(one.type) } : one
  );
  pod.status = { ...pod.status, conditions: kept };
}
