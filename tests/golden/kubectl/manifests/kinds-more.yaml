apiVersion: v1
kind: Event
metadata: {name: told}
involvedObject: {kind: ConfigMap, apiVersion: v1, namespace: default, name: settings}
type: Normal
reason: Told
message: something was told
count: 1
reportingComponent: example.com/teller
reportingInstance: teller-1
---
apiVersion: apps/v1
kind: ControllerRevision
metadata: {name: earlier}
revision: 1
data: {spec: {replicas: 1}}
---
apiVersion: networking.k8s.io/v1
kind: IPAddress
metadata: {name: 192.0.2.7}
spec: {parentRef: {group: "", resource: services, namespace: default, name: none}}
---
apiVersion: networking.k8s.io/v1
kind: ServiceCIDR
metadata: {name: more}
spec: {cidrs: [192.0.2.0/24]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: none}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules: [{apiGroups: [example.com], apiVersions: [v1], operations: [CREATE], resources: [things]}]
  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration: {expression: "Object{}"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: none}
spec: {policyName: none}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: none}
spec: {policyName: none, validationActions: [Deny]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: none}
webhooks:
- name: none.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {url: "https://none.example.com/mutate"}
  rules: [{apiGroups: [example.com], apiVersions: [v1], operations: [CREATE], resources: [things]}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: none}
webhooks:
- name: none.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {url: "https://none.example.com/validate"}
  rules: [{apiGroups: [example.com], apiVersions: [v1], operations: [CREATE], resources: [things]}]
---
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: wheels}
spec: {selectors: [{cel: {expression: device.driver == 'wheels.example.com'}}]}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: one-wheel}
spec: {devices: {requests: [{name: wheel, exactly: {deviceClassName: wheels}}]}}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: {name: a-wheel}
spec: {spec: {devices: {requests: [{name: wheel, exactly: {deviceClassName: wheels}}]}}}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: shelf}
spec:
  driver: wheels.example.com
  nodeName: elsewhere
  pool: {name: shelf, generation: 1, resourceSliceCount: 1}
  devices: [{name: wheel-1, attributes: {size: {int: 3}}}]
---
apiVersion: scheduling.k8s.io/v1beta1
kind: Workload
metadata: {name: training}
spec: {podGroupTemplates: [{name: workers, schedulingPolicy: {gang: {minCount: 2}}}]}
---
apiVersion: scheduling.k8s.io/v1alpha2
kind: PodGroup
metadata: {name: workers}
spec: {schedulingPolicy: {gang: {minCount: 2}}}
---
apiVersion: storage.k8s.io/v1
kind: CSIStorageCapacity
metadata: {name: left}
storageClassName: slow
capacity: 10Gi
nodeTopology: {matchLabels: {zone: a}}
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttachment
metadata: {name: attached}
spec: {attacher: driver.example.com, nodeName: elsewhere, source: {persistentVolumeName: disk}}
---
apiVersion: certificates.k8s.io/v1
kind: ClusterTrustBundle
metadata: {name: "example.com:mesh:roots"}
spec:
  signerName: example.com/mesh
  trustBundle: |
    -----BEGIN CERTIFICATE-----
    MIIBOjCB7aADAgECAhQS9RB1RFttOlxhCyvShdkcp7fR4TAFBgMrZXAwEjEQMA4G
    A1UEAwwHZXhhbXBsZTAgFw0yNjEyMjUxODU2MDNaGA8yMTI2MTIwMTE4NTYwM1ow
    EjEQMA4GA1UEAwwHZXhhbXBsZTAqMAUGAytlcAMhAHOAP+kymnDbsH2CBedU7Ujp
    biDVNXkj8yaqxaDKz4eno1MwUTAdBgNVHQ4EFgQU5Ql4luXm536vHfxj8C1CwXUw
    TykwHwYDVR0jBBgwFoAU5Ql4luXm536vHfxj8C1CwXUwTykwDwYDVR0TAQH/BAUw
    AwEB/zAFBgMrZXADQQC+CIciYPdeoUovoLXniZP7kpv1PbVPIrRVPsIdqUWmLxOm
    zf8Zby6aBjI3MiJ4FABgV7TsFPOODJB7bZ8odZQB
    -----END CERTIFICATE-----
---
apiVersion: certificates.k8s.io/v1
kind: PodCertificateRequest
metadata: {name: identity}
spec:
  signerName: example.com/mesh
  podName: elsewhere
  podUID: pod-1
  serviceAccountName: default
  serviceAccountUID: account-1
  nodeName: elsewhere
  nodeUID: node-1
  stubPKCS10Request: MH8wMwIBADAAMCowBQYDK2VwAyEAc4A/6TKacNuwfYIF51TtSOluINU1eSPzJqrFoMrPh6egADAFBgMrZXADQQBAoVPPLRD54yuRcgGJyOwqKaS7qwa6SlGmEPTuNv51Jp9ZPo51LyS5sxCLkDbLFVFUZEqbsMXadTfnZg8Qs6IL
---
apiVersion: resource.k8s.io/v1
kind: DeviceTaintRule
metadata: {name: flat}
spec:
  deviceSelector: {driver: wheels.example.com}
  taint: {key: example.com/flat, effect: NoSchedule}
---
apiVersion: storagemigration.k8s.io/v1
kind: StorageVersionMigration
metadata: {name: classes}
spec: {resource: {group: resource.k8s.io, resource: deviceclasses}}
