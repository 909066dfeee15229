/**
 * Sets the defaults of a pod or a pod template.
 * Source: pkg/apis/core/v1/defaults.go and the generated defaulters (v1.36).
 */
import type { ObjectMeta } from "../../meta.ts";
import type {
  Container,
  EphemeralContainer,
  EphemeralContainerCommon,
  Lifecycle,
  Pod,
  PodSpec,
  PodTemplateSpec,
  Probe,
  Volume,
} from "../../schema/generated/core_v1.ts";
import { setSourceDefaults } from "../storage/volume_sources.ts";

const FILE_MODE = 0o644;
const TOKEN_SECONDS = 3600;
export const DEFAULT_GRACE_SECONDS = 30;

type AnyContainer = Container | EphemeralContainerCommon;

/**
 * Annotations of Kubernetes before 1.8, whose kubelets would start containers by them.
 * Source: dropInitContainerAnnotations of pkg/apis/core/v1/conversion.go (v1.36).
 */
const INIT_CONTAINERS = ["pod.beta", "pod.alpha"].flatMap((version) =>
  ["init-containers", "init-container-statuses"].map((name) => `${version}.kubernetes.io/${name}`)
);

function dropInitContainers(metadata: ObjectMeta | undefined): void {
  if (!INIT_CONTAINERS.some((name) => metadata?.annotations?.[name] !== undefined)) return;
  const annotations = { ...metadata!.annotations };
  for (const name of INIT_CONTAINERS) delete annotations[name];
  metadata!.annotations = annotations;
}

/** Defaults of a pod: those of its spec, and a few that templates don't get. */
export function setPodDefaults(pod: Pod): void {
  dropInitContainers(pod.metadata);
  pod.spec ??= { containers: [] };
  const spec = pod.spec;
  setPodSpecDefaults(spec);
  for (const container of [...spec.containers ?? [], ...spec.initContainers ?? []]) {
    requestWhatIsLimited(container);
    if (spec.hostNetwork) {
      for (const port of container.ports ?? []) port.hostPort ??= port.containerPort;
    }
  }
  spec.enableServiceLinks ??= true;
  if ((spec.terminationGracePeriodSeconds ?? 0) < 0) spec.terminationGracePeriodSeconds = 1;
}

function requestWhatIsLimited(container: Container): void {
  const limits = container.resources?.limits;
  if (limits === undefined) return;
  container.resources = {
    ...container.resources,
    requests: { ...limits, ...container.resources?.requests },
  };
}

/** Defaults of a controller's template. */
export function setPodTemplateDefaults(template: PodTemplateSpec | undefined): void {
  if (template === undefined) return;
  dropInitContainers(template.metadata);
  setPodSpecDefaults(template.spec ??= {} as PodSpec);
}

/** Defaults that pods and templates share. */
export function setPodSpecDefaults(spec: PodSpec): void {
  spec.dnsPolicy ??= "ClusterFirst";
  spec.restartPolicy ??= "Always";
  spec.securityContext ??= {};
  spec.terminationGracePeriodSeconds ??= DEFAULT_GRACE_SECONDS;
  spec.schedulerName ??= "default-scheduler";
  // The two fields for the service account always have the same value.
  if (spec.serviceAccountName === undefined && spec.serviceAccount !== undefined) {
    spec.serviceAccountName = spec.serviceAccount;
  } else if (spec.serviceAccountName !== undefined) {
    spec.serviceAccount = spec.serviceAccountName;
  }
  for (const volume of spec.volumes ?? []) setVolumeDefaults(volume);
  const ephemeral: readonly EphemeralContainer[] = spec.ephemeralContainers ?? [];
  const all: AnyContainer[] = [
    ...spec.initContainers ?? [],
    ...spec.containers ?? [],
    ...ephemeral,
  ];
  for (const container of all) setContainerDefaults(container);
}

const MAX_IMAGE_NAME = 255;

/** An image's name: a host with a port, then lower-case parts, a tag and a digest. */
const IMAGE =
  /^([A-Za-z0-9.-]+(:\d+)?\/)?[a-z0-9]+([._-]+[a-z0-9]+)*(\/[a-z0-9]+([._-]+[a-z0-9]+)*)*(:(\w[\w.-]*))?(@\S+)?$/;

/** The tag of an image's name; "latest" without a tag and digest, "" for an invalid name. */
export function imageTag(image: string): string {
  const found = IMAGE.exec(image);
  const [tag, digest] = [found?.[7], found?.[8]];
  const nameLength = image.length - (digest?.length ?? 0) -
    (tag === undefined ? 0 : tag.length + 1);
  if (found === null || nameLength > MAX_IMAGE_NAME) return "";
  return tag ?? (digest === undefined ? "latest" : "");
}

function setContainerDefaults(container: AnyContainer): void {
  container.imagePullPolicy ??= imageTag(container.image ?? "") === "latest"
    ? "Always"
    : "IfNotPresent";
  container.terminationMessagePath ??= "/dev/termination-log";
  container.terminationMessagePolicy ??= "File";
  for (const port of container.ports ?? []) port.protocol ??= "TCP";
  for (const variable of container.env ?? []) {
    const fieldRef = variable.valueFrom?.fieldRef;
    if (fieldRef !== undefined) fieldRef.apiVersion ??= "v1";
  }
  const { livenessProbe, readinessProbe, startupProbe, lifecycle } = container;
  for (const probe of [livenessProbe, readinessProbe, startupProbe]) {
    if (probe !== undefined) setProbeDefaults(probe);
  }
  if (lifecycle?.stopSignal !== undefined) dropStopSignal(container, lifecycle);
  for (const handler of [lifecycle?.postStart, lifecycle?.preStop]) {
    setHttpGetDefaults(handler?.httpGet);
  }
}

/** Drops the field of a disabled feature. */
function dropStopSignal(container: AnyContainer, lifecycle: Lifecycle): void {
  delete lifecycle.stopSignal;
  if (Object.keys(lifecycle).length === 0) delete container.lifecycle;
}

function setHttpGetDefaults(action: Probe["httpGet"]): void {
  if (action === undefined) return;
  action.path ??= "/";
  action.scheme ??= "HTTP";
}

function setProbeDefaults(probe: Probe): void {
  probe.timeoutSeconds ??= 1;
  probe.periodSeconds ??= 10;
  probe.successThreshold ??= 1;
  probe.failureThreshold ??= 3;
  setHttpGetDefaults(probe.httpGet);
  if (probe.grpc !== undefined) probe.grpc.service ??= "";
}

function setVolumeDefaults(volume: Volume): void {
  if (Object.keys(volume).every((key) => key === "name")) volume.emptyDir = {};
  if (volume.secret) volume.secret.defaultMode ??= FILE_MODE;
  if (volume.configMap) volume.configMap.defaultMode ??= FILE_MODE;
  if (volume.downwardAPI) {
    volume.downwardAPI.defaultMode ??= FILE_MODE;
    for (const item of volume.downwardAPI.items ?? []) setFieldRefVersion(item);
  }
  setSourceDefaults(volume);
  if (volume.image) {
    volume.image.pullPolicy ??= imageTag(volume.image.reference ?? "") === "latest"
      ? "Always"
      : "IfNotPresent";
  }
  if (volume.ephemeral?.volumeClaimTemplate?.spec) {
    volume.ephemeral.volumeClaimTemplate.spec.volumeMode ??= "Filesystem";
  }
  if (volume.projected) {
    volume.projected.defaultMode ??= FILE_MODE;
    for (const source of volume.projected.sources ?? []) {
      if (source.serviceAccountToken) {
        source.serviceAccountToken.expirationSeconds ??= TOKEN_SECONDS;
      }
      for (const item of source.downwardAPI?.items ?? []) setFieldRefVersion(item);
    }
  }
}

function setFieldRefVersion(item: { fieldRef?: { apiVersion?: string } }): void {
  if (item.fieldRef) item.fieldRef.apiVersion ??= "v1";
}
