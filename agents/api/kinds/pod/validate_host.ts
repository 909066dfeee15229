/**
 * Validates a pod's host namespaces and host names.
 * Source: validateHostUsers, validatePodHostNetworkDeps, validatePodHostName,
 * ValidateHostAliases (v1.36).
 */
import { checkAddress } from "../../ip.ts";
import { checkDns1123Subdomain } from "../../names.ts";
import type { PodSpec } from "../../schema/generated/core_v1.ts";
import type { Problems } from "../problems.ts";
import { placedContainers } from "./validate_windows.ts";

const HOST_NAME_LIMIT = 64;

export function validateHost(problems: Problems, path: string, spec: PodSpec): void {
  if (spec.hostUsers === false) validateOwnUsers(problems, path, spec);
  if (spec.hostNetwork) validateHostPorts(problems, path, spec);
  if (spec.hostnameOverride !== undefined) validateHostName(problems, path, spec);
  (spec.hostAliases ?? []).forEach(({ ip, hostnames = [] }, index) => {
    const at = `${path}.hostAliases[${index}]`;
    problems.checkName(`${at}.ip`, ip ?? "", checkAddress);
    hostnames.forEach((name, place) =>
      problems.checkName(`${at}.hostnames[${place}]`, name, checkDns1123Subdomain)
    );
  });
}

function validateOwnUsers(problems: Problems, path: string, spec: PodSpec): void {
  const detail = "when `hostUsers` is false";
  if (spec.hostNetwork) problems.forbidden(`${path}.hostNetwork`, detail);
  if (spec.hostPID) problems.forbidden(`${path}.HostPID`, detail);
  if (spec.hostIPC) problems.forbidden(`${path}.HostIPC`, detail);
  for (const [at, { volumeDevices = [] }] of placedContainers(path, spec)) {
    if (volumeDevices.length > 0) problems.forbidden(`${at}.volumeDevices`, detail);
  }
}

function validateHostPorts(problems: Problems, path: string, spec: PodSpec): void {
  (spec.containers ?? []).forEach(({ ports = [] }, index) => {
    ports.forEach(({ hostPort, containerPort }, place) => {
      if (!hostPort || hostPort === containerPort) return;
      const at = `${path}.containers[${index}].ports[${place}].hostPort`;
      problems.invalid(at, hostPort, "must match `containerPort` when `hostNetwork` is true");
    });
  });
}

function validateHostName(problems: Problems, path: string, spec: PodSpec): void {
  const at = `${path}.hostnameOverride`;
  const name = spec.hostnameOverride ?? "";
  if (spec.setHostnameAsFQDN) {
    problems.forbidden(at, "may not be specified when setHostnameAsFQDN is true");
  }
  if (spec.hostNetwork) problems.forbidden(at, "may not be specified when hostNetwork is true");
  if (name.length > HOST_NAME_LIMIT) problems.tooLong(at, HOST_NAME_LIMIT);
  problems.checkName(at, name, checkDns1123Subdomain);
}
