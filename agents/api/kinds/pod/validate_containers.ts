/**
 * Checks the containers of a pod: names, images, ports, restarts, and by other files the rest.
 * Source: validateContainers, validateInitContainers, validateContainerCommon (v1.36).
 */
import { checkDns1123Label, checkPortName, checkPortNumber } from "../../names.ts";
import type {
  Container,
  ContainerPort,
  EphemeralContainer,
  PodSpec,
  Volume,
} from "../../schema/generated/core_v1.ts";
import type { Problems } from "../problems.ts";
import { validateClaimUses, validateResizePolicy } from "./validate_devices.ts";
import { validateEnv, validateEnvFrom } from "./validate_env.ts";
import { validateMounts } from "./validate_mounts.ts";
import { validateProbes } from "./validate_probes.ts";
import { validateContainerResources } from "./validate_resources.ts";
import { validateRestartRules } from "./validate_restarts.ts";
import { validateContainerSecurity } from "./validate_security.ts";

const PROTOCOLS = ["SCTP", "TCP", "UDP"];
const PULL_POLICIES = ["Always", "IfNotPresent", "Never"];
const MESSAGE_POLICIES = ["FallbackToLogsOnError", "File"];
const NOT_FOR_INIT = ["lifecycle", "livenessProbe", "readinessProbe", "startupProbe"] as const;
const NOT_FOR_EPHEMERAL = [
  "ports",
  "resources",
  "resizePolicy",
  "restartPolicy",
  "restartPolicyRules",
  "livenessProbe",
  "readinessProbe",
  "startupProbe",
  "lifecycle",
] as const;

interface Context {
  readonly spec: PodSpec;
  /** The sound ones by name. */
  readonly volumes: ReadonlyMap<string, Volume>;
  readonly names: Set<string>;
  /** Names of the pod's resource claims. */
  readonly claims: ReadonlySet<string>;
}

/** Regular, init and ephemeral containers of one spec. */
export function validateContainers(
  problems: Problems,
  path: string,
  spec: PodSpec,
  volumes: ReadonlyMap<string, Volume>,
): void {
  const claims = new Set((spec.resourceClaims ?? []).map((claim) => claim.name));
  const context: Context = { spec, volumes, names: new Set(), claims };
  const regular = spec.containers ?? [];
  if (regular.length === 0) problems.required(`${path}.containers`);
  regular.forEach((container, index) => {
    const at = `${path}.containers[${index}]`;
    validateContainer(problems, at, container, context);
    validateProbes(problems, at, container, spec.terminationGracePeriodSeconds);
    validateRestartRules(problems, at, container);
  });
  validateHostPorts(problems, `${path}.containers`, regular);
  (spec.initContainers ?? []).forEach((container, index) => {
    const at = `${path}.initContainers[${index}]`;
    validateContainer(problems, at, container, context);
    if (container.restartPolicy !== undefined || !container.restartPolicyRules?.length) {
      validateRestartRules(problems, at, container);
    } else {
      const detail = "must specify restartPolicy when restart rules are used";
      problems.required(`${at}.restartPolicy`, detail);
    }
    validateInitContainer(problems, at, container, spec);
  });
  const known = new Set(context.names);
  (spec.ephemeralContainers ?? []).forEach((container, index) => {
    const at = `${path}.ephemeralContainers[${index}]`;
    validateContainer(problems, at, container, context);
    validateEphemeralContainer(problems, at, container, known);
  });
}

function validateInitContainer(
  problems: Problems,
  at: string,
  container: Container,
  spec: PodSpec,
): void {
  if (container.restartPolicy === "Always") {
    return validateProbes(problems, at, container, spec.terminationGracePeriodSeconds);
  }
  for (const field of NOT_FOR_INIT) {
    if (container[field] === undefined) continue;
    const detail = "may not be set for init containers without restartPolicy=Always";
    problems.forbidden(`${at}.${field}`, detail);
  }
  (container.resizePolicy ?? []).forEach(({ restartPolicy }, index) => {
    if (restartPolicy !== "RestartContainer") return;
    const detail = "must not be set to 'RestartContainer' for non-sidecar initContainers";
    problems.invalid(`${at}.resizePolicy[${index}].restartPolicy`, restartPolicy, detail);
  });
}

function validateEphemeralContainer(
  problems: Problems,
  at: string,
  container: EphemeralContainer,
  known: ReadonlySet<string>,
): void {
  const forbidden = "cannot be set for an Ephemeral Container";
  const target = container.targetContainerName;
  if (target && !known.has(target)) problems.notFound(`${at}.targetContainerName`, target);
  for (const field of NOT_FOR_EPHEMERAL) {
    const value = container[field];
    // Resources are always there.
    const isNone = value === undefined ||
      (field === "resources" && Object.keys(value).length === 0);
    if (!isNone) problems.forbidden(`${at}.${field}`, forbidden);
  }
  (container.volumeMounts ?? []).forEach(({ subPath, subPathExpr }, index) => {
    const place = `${at}.volumeMounts[${index}]`;
    if (subPath) problems.forbidden(`${place}.subPath`, forbidden);
    if (subPathExpr) problems.forbidden(`${place}.subPathExpr`, forbidden);
  });
}

function validateContainer(
  problems: Problems,
  at: string,
  container: Container,
  context: Context,
): void {
  const { spec } = context;
  const { name = "", image } = container;
  if (name === "") problems.required(`${at}.name`);
  else problems.checkName(`${at}.name`, name, checkDns1123Label);
  if (context.names.has(name)) problems.duplicate(`${at}.name`, name);
  context.names.add(name);
  if (!image) problems.required(`${at}.image`);
  const messagePath = `${at}.terminationMessagePolicy`;
  problems.oneOf(messagePath, container.terminationMessagePolicy, MESSAGE_POLICIES);
  validatePorts(problems, `${at}.ports`, container.ports ?? []);
  validateEnv(problems, `${at}.env`, container.env ?? [], spec.volumes ?? []);
  validateEnvFrom(problems, `${at}.envFrom`, container.envFrom ?? []);
  validateMounts(problems, at, container, context.volumes);
  problems.oneOf(`${at}.imagePullPolicy`, container.imagePullPolicy, PULL_POLICIES);
  validateContainerResources(problems, `${at}.resources`, container.resources);
  const restarts = { restartPolicy: spec.restartPolicy ?? "Always" };
  validateResizePolicy(problems, `${at}.resizePolicy`, container.resizePolicy ?? [], restarts);
  validateClaimUses(problems, `${at}.resources.claims`, container.resources, context.claims);
  const isOwnUsers = spec.hostUsers === false;
  validateContainerSecurity(
    problems,
    `${at}.securityContext`,
    container.securityContext,
    isOwnUsers,
  );
}

function validatePorts(problems: Problems, path: string, ports: readonly ContainerPort[]): void {
  const names = new Set<string>();
  ports.forEach((port, index) => {
    const at = `${path}[${index}]`;
    if (port.name) {
      const details = checkPortName(port.name);
      for (const detail of details) problems.invalid(`${at}.name`, port.name, detail);
      if (details.length === 0 && names.has(port.name)) {
        problems.duplicate(`${at}.name`, port.name);
      }
      names.add(port.name);
    }
    if (!port.containerPort) problems.required(`${at}.containerPort`);
    else {
      for (const detail of checkPortNumber(port.containerPort)) {
        problems.invalid(`${at}.containerPort`, port.containerPort, detail);
      }
    }
    if (port.hostPort) {
      for (const detail of checkPortNumber(port.hostPort)) {
        problems.invalid(`${at}.hostPort`, port.hostPort, detail);
      }
    }
    problems.oneOf(`${at}.protocol`, port.protocol, PROTOCOLS);
  });
}

function validateHostPorts(
  problems: Problems,
  path: string,
  containers: readonly Container[],
): void {
  const taken = new Set<string>();
  containers.forEach((container, index) => {
    (container.ports ?? []).forEach((port, at) => {
      if (!port.hostPort) return;
      const identity = `${port.protocol}/${port.hostIP ?? ""}/${port.hostPort}`;
      if (taken.has(identity)) {
        problems.duplicate(`${path}[${index}].ports[${at}].hostPort`, identity);
      }
      taken.add(identity);
    });
  });
}
