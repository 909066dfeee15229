# The smallest valid object of each kind that can be created, by which fields are tried one by one.
- apiVersion: v1
  kind: Pod
  spec: { containers: [{ name: "c", image: "x" }] }
- apiVersion: v1
  kind: ConfigMap
- apiVersion: v1
  kind: Secret
- apiVersion: v1
  kind: Service
  spec: { ports: [{ port: 80 }] }
- apiVersion: v1
  kind: Endpoints
- apiVersion: v1
  kind: ServiceAccount
- apiVersion: v1
  kind: PersistentVolumeClaim
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } }
- apiVersion: v1
  kind: PersistentVolume
  spec: {
    accessModes: ["ReadWriteOnce"],
    capacity: { storage: "1Gi" },
    hostPath: { path: "/a" },
  }
- apiVersion: v1
  kind: Namespace
- apiVersion: v1
  kind: Node
- apiVersion: v1
  kind: ReplicationController
  spec: {
    selector: { a: "b" },
    template: {
      metadata: { labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    },
  }
- apiVersion: v1
  kind: ResourceQuota
- apiVersion: v1
  kind: LimitRange
  spec: { limits: [] }
- apiVersion: v1
  kind: PodTemplate
  template: {
    metadata: { labels: { a: "b" } },
    spec: { containers: [{ name: "c", image: "x" }] },
  }
- apiVersion: v1
  kind: Event
  involvedObject: { namespace: "{ns}" }
- apiVersion: apps/v1
  kind: Deployment
  spec: {
    selector: { matchLabels: { a: "b" } },
    template: {
      metadata: { labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    },
  }
- apiVersion: apps/v1
  kind: ReplicaSet
  spec: {
    selector: { matchLabels: { a: "b" } },
    template: {
      metadata: { labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    },
  }
- apiVersion: apps/v1
  kind: DaemonSet
  spec: {
    selector: { matchLabels: { a: "b" } },
    template: {
      metadata: { labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    },
  }
- apiVersion: apps/v1
  kind: StatefulSet
  spec: {
    selector: { matchLabels: { a: "b" } },
    template: {
      metadata: { labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    },
    serviceName: "s",
  }
- apiVersion: apps/v1
  kind: ControllerRevision
  revision: 1
  data: { a: 1 }
- apiVersion: batch/v1
  kind: Job
  spec: {
    template: {
      spec: { containers: [{ name: "c", image: "x" }], restartPolicy: "Never" },
    },
  }
- apiVersion: batch/v1
  kind: CronJob
  spec: {
    schedule: "* * * * *",
    jobTemplate: {
      spec: {
        template: {
          spec: { containers: [{ name: "c", image: "x" }], restartPolicy: "Never" },
        },
      },
    },
  }
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  spec: {
    maxReplicas: 3,
    scaleTargetRef: { kind: "Deployment", name: "d", apiVersion: "apps/v1" },
  }
- apiVersion: autoscaling/v1
  kind: HorizontalPodAutoscaler
  spec: {
    maxReplicas: 3,
    scaleTargetRef: { kind: "Deployment", name: "d", apiVersion: "apps/v1" },
  }
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  spec: { selector: { matchLabels: { a: "b" } } }
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  spec: { defaultBackend: { service: { name: "s", port: { number: 80 } } } }
- apiVersion: networking.k8s.io/v1
  kind: IngressClass
  spec: { controller: "a.b/c" }
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  spec: { podSelector: {} }
- apiVersion: networking.k8s.io/v1
  kind: IPAddress
  metadata: { name: "192.168.1.5" }
  spec: { parentRef: { resource: "services", name: "a", namespace: "b" } }
- apiVersion: networking.k8s.io/v1
  kind: ServiceCIDR
  spec: { cidrs: ["10.200.0.0/24"] }
- apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  addressType: "IPv4"
  endpoints: []
- apiVersion: rbac.authorization.k8s.io/v1
  kind: Role
  rules: []
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  rules: []
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name: "r" }
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "r" }
- apiVersion: storage.k8s.io/v1
  kind: StorageClass
  provisioner: "a.b/c"
- apiVersion: storage.k8s.io/v1
  kind: CSIDriver
  spec: {}
- apiVersion: storage.k8s.io/v1
  kind: CSINode
  spec: { drivers: [] }
- apiVersion: storage.k8s.io/v1
  kind: CSIStorageCapacity
  storageClassName: "a"
- apiVersion: storage.k8s.io/v1
  kind: VolumeAttachment
  spec: { attacher: "a.b", nodeName: "n", source: { persistentVolumeName: "pv" } }
- apiVersion: storage.k8s.io/v1
  kind: VolumeAttributesClass
  driverName: "a.b"
  parameters: { a: "b" }
- apiVersion: coordination.k8s.io/v1
  kind: Lease
  spec: {}
- apiVersion: node.k8s.io/v1
  kind: RuntimeClass
  handler: "h"
- apiVersion: scheduling.k8s.io/v1
  kind: PriorityClass
  value: 5
- apiVersion: events.k8s.io/v1
  kind: Event
  eventTime: "2026-01-01T00:00:00.000000Z"
  reportingController: "a.b/c"
  reportingInstance: "i"
  action: "a"
  reason: "r"
  type: "Normal"
  regarding: { kind: "Pod", name: "p" }
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  webhooks: [
    {
      name: "a.b.c",
      admissionReviewVersions: ["v1"],
      sideEffects: "None",
      failurePolicy: "Ignore",
      clientConfig: { url: "https://127.0.0.1:23999/x" },
      namespaceSelector: { matchLabels: { never: "there" } },
      rules: [
        {
          apiGroups: [""],
          apiVersions: ["v1"],
          operations: ["CREATE"],
          resources: ["pods"],
        },
      ],
    },
  ]
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingWebhookConfiguration
  webhooks: [
    {
      name: "a.b.c",
      admissionReviewVersions: ["v1"],
      sideEffects: "None",
      failurePolicy: "Ignore",
      clientConfig: { url: "https://127.0.0.1:23999/x" },
      namespaceSelector: { matchLabels: { never: "there" } },
      rules: [
        {
          apiGroups: [""],
          apiVersions: ["v1"],
          operations: ["CREATE"],
          resources: ["pods"],
        },
      ],
    },
  ]
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  spec: {
    matchConstraints: {
      resourceRules: [
        {
          apiGroups: [""],
          apiVersions: ["v1"],
          operations: ["CREATE"],
          resources: ["pods"],
        },
      ],
    },
    validations: [{ expression: "true" }],
  }
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicyBinding
  spec: { policyName: "p", validationActions: ["Deny"] }
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: { name: "things.ex.io" }
  spec: {
    group: "ex.io",
    scope: "Namespaced",
    names: { plural: "things", kind: "Thing" },
    versions: [
      {
        name: "v1",
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: "object" } },
      },
    ],
  }
- apiVersion: apiregistration.k8s.io/v1
  kind: APIService
  metadata: { name: "v1.nobody.io" }
  spec: {
    group: "nobody.io",
    version: "v1",
    groupPriorityMinimum: 100,
    versionPriority: 10,
    service: { name: "a", namespace: "default" },
  }
- apiVersion: certificates.k8s.io/v1
  kind: CertificateSigningRequest
  spec: {
    request: "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlJQ1hUQ0NBVVVDQVFBd0dERUtNQWdHQTFVRUNnd0JaekVLTUFnR0ExVUVBd3dCZFRDQ0FTSXdEUVlKS29aSQpodmNOQVFFQkJRQURnZ0VQQURDQ0FRb0NnZ0VCQVBOcFRJTGZkZHpGMFJTbzJvZ1NvWUJHTlhnRzlkMXZ3L3crCitDcWNBNXR0NC8zWXVlUnljR2x6UzhKUkRiNFdFakMxWTdGM0F6RHhsUnQ0L1pibUg4d3A2OWRJNkJXbXRuR0sKa2Y5ODBSZDFLb0dzcmdheHhjRm5qSlp0M2ttQmg0bEhoT2IzVDMwUkF2TjVKOVdLTW5wb3NEMVRraktpTmtHNQp3MVRSZWZUdHlqbmVjOXZIRlFFWUEvZFQwYTkxRGFSYnI5ZTIvL0ordHlEbGZqN0FWY0xxd01WUGQwSFpOWTQ2ClB0NFFic3NCdDNqRVpXbFJyeUlSaENyTExQVE90SndKNE1BSm5ZN3Q4L2pBL1JLWStMSW95SFQvVmJHaUZTQUoKUzkzZXpRdXlGa1J2ai9wU1hpZk1qNmFabWdheW5mUTdRYUVvR283eDhlamhwSmxDR0NNQ0F3RUFBYUFBTUEwRwpDU3FHU0liM0RRRUJDd1VBQTRJQkFRQ1V0dGpTU3BpVFFTV29Jd1BXN2dpYXdrQk5lU1FtQ2FjRXpPelM5V1c0Cm1QQTlQdFkxZjhJc0hYcXltVXRvT1dUWTVGN01EbW1WOXpWdk9jQlgvdmJjeWpZUDVNT0lWa3h4RWhQUEg0N3oKTlhQakdNZlV2TjhybFZzYjZiNkRlV1hnemlVZ1l6eXVEZTFRR3JIUWFmUzR5Uy92dkRJNnFOSSsvd2ZCa08yZAplUzBBelI5dlE0NWtWQ00yVlZxVzdqbVNyWis1bitOSGJLS2pOeE1RZ2tWQXlJbWlPY0tBTmVZYlFtRWFvMWVKCklFNnZIcW15eWs0ZkxqY2Rhd0xVMFZIRC8xMVhKdVc1Wlk0QkRVZ1lVZ0F6Rkl3UnlLZVdaRTNQdDd0MnRockQKNmhlbVBrUGdzUkp2UENEdHJRQlErRDJCNmNIaVdCMkxxRUdYcWtpMjZnbHoKLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==",
    signerName: "a.b/c",
    usages: ["client auth"],
  }
- apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: FlowSchema
  spec: { priorityLevelConfiguration: { name: "p" }, matchingPrecedence: 9 }
- apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: PriorityLevelConfiguration
  spec: {
    type: "Limited",
    limited: { nominalConcurrencyShares: 1, limitResponse: { type: "Reject" } },
  }
- apiVersion: resource.k8s.io/v1
  kind: DeviceClass
  spec: {}
- apiVersion: resource.k8s.io/v1
  kind: ResourceClaim
  spec: { devices: { requests: [{ name: "r", exactly: { deviceClassName: "d" } }] } }
- apiVersion: resource.k8s.io/v1
  kind: ResourceClaimTemplate
  spec: {
    spec: { devices: { requests: [{ name: "r", exactly: { deviceClassName: "d" } }] } },
  }
- apiVersion: resource.k8s.io/v1
  kind: ResourceSlice
  spec: {
    driver: "a.b",
    nodeName: "n",
    pool: { name: "p", generation: 1, resourceSliceCount: 1 },
    devices: [],
  }
- apiVersion: resource.k8s.io/v1
  kind: DeviceTaintRule
  spec: { taint: { key: "k", effect: "NoSchedule" } }
- apiVersion: certificates.k8s.io/v1
  kind: ClusterTrustBundle
  spec:
    trustBundle: |
      -----BEGIN CERTIFICATE-----
      MIIBNDCB56ADAgECAhROVTE0t6nrsX5xH9v0izQ+G/n67zAFBgMrZXAwDzENMAsG
      A1UEAwwEdGVzdDAgFw0yNjEyMjUxODQ2NTJaGA8yMTI2MTIwMTE4NDY1MlowDzEN
      MAsGA1UEAwwEdGVzdDAqMAUGAytlcAMhALoHMmUVb1bbqKUQszaWUXs6hsnMSLhE
      Ee8f9EdJh4BCo1MwUTAdBgNVHQ4EFgQU09v3sWHZ7TMaFhYs/7QZqAQsT50wHwYD
      VR0jBBgwFoAU09v3sWHZ7TMaFhYs/7QZqAQsT50wDwYDVR0TAQH/BAUwAwEB/zAF
      BgMrZXADQQC63hXABlt3BMpJtkbrRogWGutRopvtZ+qgk7pdQhjghykdI1QO6haF
      kxtIukj8vA+fNEzKj7+ynq8ofIbpveQK
      -----END CERTIFICATE-----
