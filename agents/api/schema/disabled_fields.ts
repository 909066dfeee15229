/**
 * Fields of features that are off by default. As upstream, the API server accepts them and drops
 * them from written objects.
 * Source: the `+featureGate` markers of k8s.io/api, and the dropDisabled… functions of upstream's
 * strategies (v1.37).
 */
import type { Json } from "../patch/outcome.ts";
import { typeInfo } from "./fields.ts";

/** `Type.field` by feature gate. */
export const DISABLED_FIELDS: Readonly<Record<string, readonly string[]>> = {
  AtomicWriteVolumeUserFields: [
    "ClusterTrustBundleProjection.user",
    "ConfigMapVolumeSource.defaultUser",
    "DownwardAPIVolumeFile.user",
    "DownwardAPIVolumeSource.defaultUser",
    "KeyToPath.user",
    "PodCertificateProjection.user",
    "ProjectedVolumeSource.defaultUser",
    "SecretVolumeSource.defaultUser",
    "ServiceAccountTokenProjection.user",
  ],
  CSIVolumeHealth: [
    "CSINodeStatus.storageHealth",
    "PersistentVolumeClaimStatus.healthStatus",
    "PodStatus.volumeHealth",
  ],
  CompositePodGroup: [
    "PodGroupSpec.parentCompositePodGroupName",
    "WorkloadSpec.compositePodGroupTemplates",
  ],
  CoordinatedLeaderElection: ["LeaseSpec.preferredHolder", "LeaseSpec.strategy"],
  DRADerivedAttributes: [
    "DeviceSubRequest.derivedAttributes",
    "ExactDeviceRequest.derivedAttributes",
  ],
  DRADeviceCompatibilityGroups: ["DeviceCounterConsumption.compatibilityGroups"],
  DRANodeAllocatableResources: [
    "Device.nodeAllocatableResources",
    "PodStatus.nodeAllocatableResourceClaimStatuses",
  ],
  DRAOptionalNodeOperations: [
    "DeviceRequestAllocationResult.skipNodeOperations",
    "ResourceSliceSpec.skipNodeOperations",
  ],
  DRAPartitionableDevicesType: ["ResourceSliceSpec.partitionTypeAttribute"],
  EmptyDirVolumeMode: ["EmptyDirVolumeSource.mode"],
  EvictionRequestAPI: ["PodSpec.evictionResponders"],
  GRPCContainerProbeTLS: ["GRPCAction.mode"],
  H2CContainerProbe: ["HTTPGetAction.protocol"],
  InPlacePodVerticalScalingSchedulerPreemption: ["NodeSpec.podPreemptionPolicy"],
  PodGroupPreemptionPolicy: ["PodGroupSpec.preemptionPolicy", "PodGroupTemplate.preemptionPolicy"],
  VolumeBindMountOptions: ["VolumeMount.bindMountOptions"],
  WorkloadWithJob: ["JobSpec.scheduling"],
};

const GATES: ReadonlyMap<string, string> = new Map(
  Object.entries(DISABLED_FIELDS).flatMap(([gate, fields]) => fields.map((field) => [field, gate])),
);

/**
 * @param typeName full name, or `PodSpec`.
 * @returns the feature gate of a disabled field; undefined for other fields.
 */
export function disabledGateOf(typeName: string, field: string): string | undefined {
  return GATES.get(`${typeName.slice(typeName.lastIndexOf(".") + 1)}.${field}`);
}

/** A field that is disabled, or that has disabled fields in `inner`. */
interface Step {
  readonly name: string;
  readonly inner?: readonly Step[];
}

const stepsByType = new Map<string, Step[]>();

function stepsOf(typeName: string): readonly Step[] {
  const known = stepsByType.get(typeName);
  if (known !== undefined) return known;
  const steps: Step[] = [];
  stepsByType.set(typeName, steps);
  for (const { name, ref, container } of typeInfo(typeName)?.byName.values() ?? []) {
    if (disabledGateOf(typeName, name) !== undefined) steps.push({ name });
    else if (container !== "map" && ref !== "" && stepsOf(ref).length > 0) {
      steps.push({ name, inner: stepsOf(ref) });
    }
  }
  return steps;
}

function drop(value: Json, steps: readonly Step[]): void {
  // A frozen value is shared with the stored object, which keeps the fields that it has.
  if (!Object.isExtensible(value)) return;
  if (Array.isArray(value)) return value.forEach((item) => drop(item, steps));
  for (const { name, inner } of steps) {
    if (value[name] === undefined) continue;
    if (inner === undefined) delete value[name];
    else drop(value[name], inner);
  }
}

/** Removes the disabled fields of a draft, at any depth. */
export function dropDisabledFields(typeName: string, draft: object): void {
  drop(draft, stepsOf(typeName));
}
