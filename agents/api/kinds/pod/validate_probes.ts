/**
 * Validates a container's probes and lifecycle hooks.
 * Source: validateProbe, validateLifecycle, validateHandler (v1.36).
 */
import { checkHttpHeaderName, checkPortName, checkPortNumber } from "../../names.ts";
import type {
  Container,
  HTTPGetAction,
  LifecycleHandler,
  Probe,
} from "../../schema/generated/core_v1.ts";
import type { Problems } from "../problems.ts";

const HANDLERS = ["exec", "httpGet", "tcpSocket", "grpc", "sleep"] as const;
const TIMES = [
  "initialDelaySeconds",
  "timeoutSeconds",
  "periodSeconds",
  "successThreshold",
  "failureThreshold",
] as const;

/** @param graceSeconds the pod's termination grace period */
export function validateProbes(
  problems: Problems,
  at: string,
  container: Container,
  graceSeconds: number | undefined,
): void {
  for (const hook of ["postStart", "preStop"] as const) {
    const handler = container.lifecycle?.[hook];
    if (handler === undefined) continue;
    validateHandler(problems, `${at}.lifecycle.${hook}`, handler, graceSeconds);
  }
  for (const field of ["livenessProbe", "readinessProbe", "startupProbe"] as const) {
    const probe = container[field];
    if (probe === undefined) continue;
    const path = `${at}.${field}`;
    problems.checkOnce(validateProbe, path, probe, graceSeconds);
    if (field !== "readinessProbe" && probe.successThreshold !== 1) {
      problems.invalid(`${path}.successThreshold`, probe.successThreshold ?? 0, "must be 1");
    }
    const grace = probe.terminationGracePeriodSeconds;
    if (grace === undefined) continue;
    const gracePath = `${path}.terminationGracePeriodSeconds`;
    if (grace <= 0) problems.invalid(gracePath, grace, "must be greater than 0");
    if (field === "readinessProbe") {
      problems.invalid(gracePath, grace, "must not be set for readinessProbes");
    }
  }
}

function validateProbe(
  problems: Problems,
  path: string,
  probe: Probe,
  graceSeconds: number | undefined,
): void {
  validateHandler(problems, path, probe, graceSeconds);
  for (const time of TIMES) problems.nonNegative(`${path}.${time}`, probe[time]);
}

type Handler = Pick<Probe, "exec" | "httpGet" | "tcpSocket" | "grpc"> & LifecycleHandler;

function validateHandler(
  problems: Problems,
  path: string,
  handler: Handler,
  graceSeconds: number | undefined,
): void {
  const present = HANDLERS.filter((field) => handler[field] !== undefined);
  if (present.length === 0) return problems.required(path, "must specify a handler type");
  for (const extra of present.slice(1)) {
    problems.forbidden(`${path}.${extra}`, "may not specify more than 1 handler type");
  }
  const { exec, httpGet, tcpSocket, grpc, sleep } = handler;
  switch (present[0]) {
    case "exec":
      if ((exec?.command ?? []).length === 0) problems.required(`${path}.exec.command`);
      break;
    case "httpGet":
      if (httpGet !== undefined) validateHttpGet(problems, `${path}.httpGet`, httpGet);
      break;
    case "tcpSocket":
      validatePort(problems, `${path}.tcpSocket.port`, tcpSocket?.port);
      break;
    case "grpc":
      validatePort(problems, `${path}.grpc.port`, grpc?.port);
      break;
    case "sleep": {
      const seconds = sleep?.seconds ?? 0;
      if (graceSeconds === undefined || (seconds >= 0 && seconds <= graceSeconds)) break;
      const detail = "must be non-negative and less than terminationGracePeriodSeconds " +
        `(${graceSeconds})`;
      problems.invalid(`${path}.sleep`, seconds, detail);
    }
  }
}

function validateHttpGet(problems: Problems, path: string, action: HTTPGetAction): void {
  if (!action.path) problems.required(`${path}.path`);
  validatePort(problems, `${path}.port`, action.port);
  if (action.scheme !== "HTTP" && action.scheme !== "HTTPS") {
    problems.notSupported(`${path}.scheme`, action.scheme ?? "", ["HTTP", "HTTPS"]);
  }
  for (const header of action.httpHeaders ?? []) {
    problems.checkName(`${path}.httpHeaders`, header.name, checkHttpHeaderName);
  }
}

function validatePort(problems: Problems, path: string, port: string | number | undefined): void {
  if (typeof port === "string") return problems.checkName(path, port, checkPortName);
  for (const detail of checkPortNumber(port ?? 0)) problems.invalid(path, port ?? 0, detail);
}
