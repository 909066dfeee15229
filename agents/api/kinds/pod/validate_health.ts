/**
 * Validation of the health of devices in a pod's status.
 * Source: validateContainerStatusAllocatedResourcesStatus (v1.37).
 */
import type { Container, Pod, ResourceHealth } from "../../schema/generated/core_v1.ts";
import type { Problems } from "../problems.ts";

const HEALTHS = ["Healthy", "Unhealthy", "Unknown"];
const MAX_MESSAGE_BYTES = 1024;

export function validateResourceHealth(
  problems: Problems,
  list: "containerStatuses" | "initContainerStatuses" | "ephemeralContainerStatuses",
  pod: Pod,
): void {
  pod.status?.[list]?.forEach(({ name, allocatedResourcesStatus }, index) => {
    if (!allocatedResourcesStatus?.length) return;
    const path = `status.${list}[${index}].allocatedResourcesStatus`;
    if (list === "ephemeralContainerStatuses") {
      return problems.forbidden(path, "must not be specified in container status");
    }
    const containers = list === "containerStatuses" ? pod.spec.containers : pod.spec.initContainers;
    const container = containers?.find((one) => one.name === name);
    allocatedResourcesStatus.forEach((resource, at) => {
      if (container !== undefined && !resourceNamesOf(container, pod).includes(resource.name)) {
        const detail = "must match one of the container's resource requests, or one of its " +
          "claims as 'claim:<claimName>/<requestName>' or 'claim:<claimName>'";
        problems.invalid(`${path}[${at}].name`, resource.name, detail);
      }
      validateDevices(problems, `${path}[${at}].resources`, resource.resources ?? []);
    });
  });
}

/** The names under which a container's devices can be reported. */
function resourceNamesOf({ name, resources }: Container, { status }: Pod): string[] {
  const requests = resources?.requests ?? {};
  const names = Object.keys(requests);
  for (const claim of resources?.claims ?? []) {
    names.push(claim.request ? `claim:${claim.name}/${claim.request}` : `claim:${claim.name}`);
  }
  const extended = status?.extendedResourceClaimStatus;
  for (const { containerName, requestName, resourceName } of extended?.requestMappings ?? []) {
    if (containerName !== name || String(requests[resourceName] ?? 0) === "0") continue;
    names.push(`claim:${extended!.resourceClaimName}/${requestName}`);
  }
  return names;
}

function validateDevices(
  problems: Problems,
  path: string,
  devices: readonly ResourceHealth[],
): void {
  const seen = new Set<string>();
  devices.forEach(({ resourceID, health = "", message }, index) => {
    const at = `${path}[${index}]`;
    problems.supported(`${at}.health`, health, HEALTHS);
    if (message === "") problems.required(`${at}.message`, "must be non-empty if specified");
    if ((message?.length ?? 0) > MAX_MESSAGE_BYTES) {
      problems.tooLong(`${at}.message`, MAX_MESSAGE_BYTES);
    }
    if (seen.has(resourceID)) problems.duplicate(`${at}.resourceID`, resourceID);
    seen.add(resourceID);
  });
}
