/**
 * PURE. The identity of a StatefulSet's pod: name, ordinal, labels, claims.
 * Source: pkg/controller/statefulset/stateful_set_utils.go (v1.36).
 */
import { statefulSets } from "../../../api/resources.ts";
import type {
  PersistentVolumeClaim,
  Pod,
  PodTemplateSpec,
  StatefulSet,
  Volume,
} from "../../../api/types.ts";
import { controllerReference } from "../../ownership.ts";
import { REVISION_LABEL } from "../controller_revisions.ts";

const POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name";
const POD_INDEX_LABEL = "apps.kubernetes.io/pod-index";

export interface Identity {
  /** Name of the StatefulSet. */
  readonly parent: string;
  readonly ordinal: number;
}

/** Parses a pod's name; `web-01` is invalid, so that no two pods share an ordinal. */
export function identityOf(name: string): Identity | undefined {
  const hyphen = name.lastIndexOf("-");
  const digits = name.slice(hyphen + 1);
  const ordinal = Number(digits);
  if (hyphen < 1 || !Number.isInteger(ordinal) || String(ordinal) !== digits) return undefined;
  return { parent: name.slice(0, hyphen), ordinal };
}

/** The ordinal of a pod that is known to be a member. */
export function ordinalOf(pod: Pod): number {
  return identityOf(pod.metadata.name!)!.ordinal;
}

export function startOrdinal(set: StatefulSet): number {
  return set.spec.ordinals?.start ?? 0;
}

export function replicasOf(set: StatefulSet): number {
  return set.spec.replicas ?? 1;
}

/** True if the ordinal is in the set's current range. */
export function isInRange(set: StatefulSet, ordinal: number): boolean {
  const start = startOrdinal(set);
  return ordinal >= start && ordinal < start + replicasOf(set);
}

export function podName(set: StatefulSet, ordinal: number): string {
  return `${set.metadata.name}-${ordinal}`;
}

const NO_CLAIMS: ReadonlyMap<string, string> = new Map();

/** A pod's claims by their template. */
export function claimNames(set: StatefulSet, ordinal: number): ReadonlyMap<string, string> {
  if (!set.spec.volumeClaimTemplates?.length) return NO_CLAIMS;
  const names = (set.spec.volumeClaimTemplates ?? []).map(({ metadata }) => metadata.name!);
  return new Map(names.map((name) => [name, `${name}-${podName(set, ordinal)}`]));
}

/** The claims that a member needs, as they are created. */
export function draftClaims(set: StatefulSet, ordinal: number): PersistentVolumeClaim[] {
  const names = claimNames(set, ordinal);
  return (set.spec.volumeClaimTemplates ?? []).map(({ metadata, spec }) => ({
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: {
      ...metadata,
      name: names.get(metadata.name!),
      namespace: set.metadata.namespace,
      labels: { ...metadata.labels, ...set.spec.selector.matchLabels },
    },
    spec,
  }));
}

/** A member as it is created. */
export function draftPod(
  set: StatefulSet,
  ordinal: number,
  of: { readonly template: PodTemplateSpec; readonly revision: string },
): Pod {
  const { metadata = {}, spec } = of.template;
  const { annotations, finalizers } = metadata;
  const name = podName(set, ordinal);
  const volumes = withClaims(set, ordinal, spec?.volumes);
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name,
      generateName: `${set.metadata.name}-`,
      namespace: set.metadata.namespace,
      labels: {
        ...metadata.labels,
        ...identityLabels(name, ordinal),
        [REVISION_LABEL]: of.revision,
      },
      ...(annotations === undefined ? {} : { annotations }),
      ...(finalizers === undefined ? {} : { finalizers }),
      ownerReferences: [controllerReference(statefulSets, set)],
    },
    spec: {
      ...spec!,
      hostname: name,
      ...(set.spec.serviceName ? { subdomain: set.spec.serviceName } : {}),
      ...(volumes.length === 0 ? {} : { volumes }),
    },
  };
}

/** The pod with the labels and volumes of its identity; the same object if it has them. */
export function withIdentity(set: StatefulSet, pod: Pod): Pod {
  const ordinal = ordinalOf(pod);
  const hasClaims = [...claimNames(set, ordinal)].every(([name, claim]) =>
    pod.spec.volumes?.find((volume) => volume.name === name)?.persistentVolumeClaim?.claimName ===
    claim
  );
  const { name = "", labels } = pod.metadata;
  if (hasClaims && labels?.[POD_NAME_LABEL] === name) return pod;
  return {
    ...pod,
    metadata: { ...pod.metadata, labels: { ...labels, ...identityLabels(name, ordinal) } },
    spec: hasClaims
      ? pod.spec
      : { ...pod.spec, volumes: withClaims(set, ordinal, pod.spec.volumes) },
  };
}

function identityLabels(name: string, ordinal: number): Record<string, string> {
  return { [POD_NAME_LABEL]: name, [POD_INDEX_LABEL]: String(ordinal) };
}

/** The claims' volumes, and those of the template whose names they do not take. */
function withClaims(set: StatefulSet, ordinal: number, volumes: readonly Volume[] = []): Volume[] {
  const claims = claimNames(set, ordinal);
  const own = [...claims].map(([name, claimName]) => ({
    name,
    persistentVolumeClaim: { claimName },
  }));
  return [...own, ...volumes.filter(({ name }) => !claims.has(name))];
}
