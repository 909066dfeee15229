/** The volumes and devices of the cases. */
import type { KubeObject } from "../../../../agents/api/meta.ts";
import { type Fields, object, OWN, pod } from "./case.ts";

const metadata = { namespace: OWN, name: OWN };

/** A pod with a claim of 1 GiB. Its class has a provisioner that never acts. */
export const POD_WITH_VOLUME: readonly KubeObject[] = [
  object("storage.k8s.io/v1", "StorageClass", {
    provisioner: `${OWN}.example`,
    volumeBindingMode: "WaitForFirstConsumer",
  }),
  object("v1", "PersistentVolumeClaim", {
    metadata,
    spec: {
      storageClassName: OWN,
      accessModes: ["ReadWriteOnce"],
      resources: { requests: { storage: "1Gi" } },
    },
  }),
  pod({ spec: { volumes: [{ name: "v", persistentVolumeClaim: { claimName: OWN } }] } }),
];

export function localVolume(nodeName: string, storage: string): KubeObject {
  const name = `${OWN}-${nodeName}`;
  const requirement = { key: "kubernetes.io/hostname", operator: "In", values: [name] };
  return object("v1", "PersistentVolume", {
    metadata: { name },
    spec: {
      storageClassName: OWN,
      accessModes: ["ReadWriteOnce"],
      capacity: { storage },
      local: { path: "/volume" },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [requirement] }] } },
    },
  });
}

/** A pod that claims one device, and the node `b`'s only device. */
export function podWithDevice(device: Fields = {}): KubeObject[] {
  const driver = `${OWN}.example`;
  const apiVersion = "resource.k8s.io/v1";
  return [
    object(apiVersion, "DeviceClass", {
      spec: { selectors: [{ cel: { expression: `device.driver == "${driver}"` } }] },
    }),
    object(apiVersion, "ResourceSlice", {
      spec: {
        driver,
        nodeName: `${OWN}-b`,
        pool: { name: "pool", generation: 1, resourceSliceCount: 1 },
        devices: [{ name: "device", ...device }],
      },
    }),
    object(apiVersion, "ResourceClaim", {
      metadata,
      spec: { devices: { requests: [{ name: "r", exactly: { deviceClassName: OWN } }] } },
    }),
    pod({ spec: { resourceClaims: [{ name: "c", resourceClaimName: OWN }] } }),
  ];
}
