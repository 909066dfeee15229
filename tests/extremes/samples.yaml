# Valid values for the sweep. In an item of a grown list or map, # is its index, {ip} an address of
# its own, and "{n}" a number from 1. Other required fields are filled from the field tables.

# Merged into the objects of tests/compare/least_objects.yaml; null removes a member.
kinds:
  Pod: { metadata: { labels: { a: b } } }
  Service: { spec: { selector: { app: peer } } }
  Endpoints:
    metadata: { name: manual }
    subsets: [{ addresses: [{ ip: 10.0.0.1 }], ports: [{ name: a0, port: 80 }] }]
  EndpointSlice:
    metadata: { labels: { kubernetes.io/service-name: manual } }
    endpoints: [{ addresses: [10.0.0.1] }]
    ports: [{ name: a0, port: 80 }]
  Deployment: { spec: { replicas: 1 } }
  PodDisruptionBudget: {
    spec: { minAvailable: 1, selector: { matchLabels: { a: null, app: peer } } },
  }
  HorizontalPodAutoscaler: { spec: { scaleTargetRef: { name: peer } } }
  Ingress: { spec: { ingressClassName: balsa } }
  MutatingAdmissionPolicy:
    spec:
      reinvocationPolicy: Never
      matchConstraints:
        resourceRules: [
          { apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] },
        ]
      mutations: [
        {
          patchType: JSONPatch,
          jsonPatch: {
            expression: &patch "[JSONPatch{op: 'add', path: '/spec/hostname', value: 'a#'}]",
          },
        },
      ]
  MutatingAdmissionPolicyBinding: { spec: { policyName: x } }
  ValidatingAdmissionPolicyBinding: { spec: { policyName: x } }
  PodGroup: { spec: { schedulingPolicy: { basic: {} } } }
  Workload: { spec: { podGroupTemplates: [{ name: a, schedulingPolicy: { basic: {} } }] } }
  StorageVersionMigration: { spec: { resource: { resource: configmaps } } }
  ResourceSlice: { spec: { nodeName: hollow-0 } }

# `Type`: members of a value of the type. `Type.field`: a value or item of the field, and with
# ` key` the key of its map. `Type>a|b`: merged into the type's value if a field a or b below it is set.
types:
  Widget.keyed: &port { name: a# }
  Widget.atomic: *port
  Widget.checked: *port
  Widget.immutable: *port
  Widget.objects: *port
  Widget.embedded: { apiVersion: v1, kind: ConfigMap, metadata: { name: a# } }
  ObjectMeta.finalizers: a.b/c#
  OwnerReference: { apiVersion: v1, kind: ConfigMap }
  ManagedFieldsEntry:
    {
      manager: a#,
      operation: Update,
      apiVersion: v1,
      fieldsType: FieldsV1,
      fieldsV1: { "f:a#": {} },
    }
  Condition: { status: "True", reason: A, message: "" }
  LabelSelectorRequirement: { operator: NotIn, values: [a] }
  NodeSelectorRequirement: { operator: NotIn, values: [a] }
  NodeSelectorTerm: { matchExpressions: [{ key: a#, operator: DoesNotExist }] }
  NodeSelectorTerm>values: { matchExpressions: [{ key: a, operator: NotIn, values: [a] }] }
  NodeSelectorTerm.matchFields: { key: metadata.name, operator: NotIn, values: [a#] }
  LocalObjectReference: { name: a# }
  ObjectReference: { name: a#, uid: a# }

  Container: { image: x }
  EphemeralContainer: { image: x }
  ContainerPort: { name: a# }
  PodSpec>volumeMounts|fileKeyRef: { volumes: [{ name: a0, emptyDir: {} }] }
  PodSpec>volumeDevices: { volumes: [{ name: a0, persistentVolumeClaim: { claimName: a } }] }
  PodSpec>claims: { resourceClaims: [{ name: a0, resourceClaimName: a }] }
  Container>restartPolicyRules: { restartPolicy: Never }
  ContainerRestartRule: { action: Restart, exitCodes: { operator: In, values: [1] } }
  ContainerRestartRuleOnExitCodes: { operator: In }
  ContainerResizePolicy: { resourceName: cpu, restartPolicy: NotRequired }
  VolumeMount: { name: a0, mountPath: /a# }
  VolumeDevice: { devicePath: /dev/a# }
  EnvVar: { value: "$(a0)" }
  EnvVar>valueFrom: { value: null }
  EnvFromSource: { configMapRef: { name: peer } }
  EnvFromSource>secretRef: { configMapRef: null }
  ConfigMapKeySelector: { name: peer }
  SecretKeySelector: { name: a }
  FileKeySelector: { volumeName: a0 }
  ObjectFieldSelector: { fieldPath: metadata.name }
  ResourceFieldSelector: { resource: limits.cpu, containerName: c }
  ResourceRequirements>requests: { limits: { a.b/c0: "1" } }
  Probe: { exec: { command: [a] } }
  Probe>httpGet|tcpSocket|grpc: { exec: null }
  ExecAction: { command: [a] }
  SeccompProfile: { type: Localhost, localhostProfile: a }
  AppArmorProfile: { type: Localhost, localhostProfile: a }
  Sysctl: { name: a.b# }
  SecretVolumeSource: { secretName: a }
  ConfigMapVolumeSource: { name: peer }
  SecretProjection: { name: a }
  ConfigMapProjection: { name: peer }
  ProjectedVolumeSource.sources: { configMap: { name: peer, items: [{ key: a, path: a# }] } }
  VolumeProjection>secret|downwardAPI|serviceAccountToken|clusterTrustBundle|podCertificate:
    { configMap: null }
  ClusterTrustBundleProjection: { signerName: a.b/c }
  PodCertificateProjection: { signerName: a.b/c, keyType: ED25519, keyPath: a }
  PodCertificateProjection.userAnnotations key: a.b/c#
  DownwardAPIVolumeFile: { fieldRef: { fieldPath: metadata.name } }
  DownwardAPIVolumeFile>resourceFieldRef: { fieldRef: null }
  ISCSIVolumeSource: { iqn: "iqn.2001-04.com.example:a" }
  ISCSIPersistentVolumeSource: { iqn: "iqn.2001-04.com.example:a" }
  NFSVolumeSource: { path: /a }
  FCVolumeSource>targetWWNs: { lun: 1 }
  ImageVolumeSource: { reference: a }
  PersistentVolumeClaimSpec: &claim {
    accessModes: [ReadWriteOnce],
    resources: { requests: { storage: 1Gi } },
  }
  PersistentVolumeClaimStatus.allocatedResourceStatuses key: a.b/c#
  PersistentVolumeClaimSpec.accessModes: ReadWriteOnce
  PersistentVolumeSpec.accessModes: ReadWriteOnce
  PersistentVolumeClaim: { metadata: { name: a# }, spec: *claim }
  PersistentVolumeSpec>gcePersistentDisk|awsElasticBlockStore|glusterfs|nfs|rbd|iscsi|cinder|cephfs|fc|flocker|flexVolume|azureFile|vsphereVolume|quobyte|azureDisk|photonPersistentDisk|portworxVolume|scaleIO|local|storageos|csi: {
    hostPath: null,
  }
  SecretReference: { name: a, namespace: a }
  Toleration: { key: a#, operator: Exists }
  Toleration>tolerationSeconds: { effect: NoExecute, key: node.kubernetes.io/not-ready }
  HostAlias: { ip: "{ip}", hostnames: [a] }
  PodDNSConfig.nameservers: "{ip}"
  PodDNSConfigOption: { name: a# }
  PodResourceClaim: { resourceClaimName: a# }
  PreferredSchedulingTerm: { weight: 1 }
  WeightedPodAffinityTerm: { weight: 1 }
  PodAffinityTerm: { labelSelector: { matchLabels: { app: peer } } }
  PodAffinityTerm.mismatchLabelKeys: b#
  TopologySpreadConstraint:
    { maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: { matchLabels: { a: b } } }
  PodCondition: { status: "True" }
  HostIP: { ip: "{ip}" }
  PodIP: { ip: "{ip}" }

  EndpointSubset: { addresses: [{ ip: "{ip}" }], ports: [{ name: a#, port: 80 }] }
  EndpointAddress: { ip: "{ip}" }
  EndpointPort: { name: a#, port: "{n}" }
  Endpoint.addresses: "{ip}"
  ServicePort: { name: a# }
  ServiceSpec.externalIPs: "{ip}"
  ServiceSpec.clusterIPs: "{ip}"
  ServiceSpec.loadBalancerSourceRanges: "{ip}/32"
  Service>loadBalancerSourceRanges|loadBalancer|loadBalancerClass:
    { spec: { type: LoadBalancer, allocateLoadBalancerNodePorts: false } }
  ServiceSpec>nodePort: { type: NodePort }
  ServiceSpec>sessionAffinityConfig: { sessionAffinity: ClientIP }
  LoadBalancerIngress: { ip: "{ip}" }
  IngressLoadBalancerIngress: { ip: "{ip}" }
  IngressRule: {
    host: a#.b,
    http: {
      paths: [
        &path {
          path: /a#,
          pathType: Prefix,
          backend: { service: { name: peer, port: { number: 80 } } },
        },
      ],
    },
  }
  HTTPIngressPath: *path
  IngressTLS: { hosts: [a#.b], secretName: a# }
  NetworkPolicyIngressRule: { ports: [{ port: "{n}" }] }
  NetworkPolicyEgressRule: { ports: [{ port: "{n}" }] }
  NetworkPolicyPort: { port: "{n}" }
  NetworkPolicyIngressRule.from: { podSelector: { matchLabels: { a: a# } } }
  NetworkPolicyEgressRule.to: { ipBlock: { cidr: "{ip}/32" } }
  NetworkPolicyPeer>ipBlock: { podSelector: null, ipBlock: { cidr: 10.0.0.0/8 } }
  NetworkPolicySpec>egress: { policyTypes: [Egress] }
  NetworkPolicySpec.policyTypes: Ingress
  IPBlock.except: "{ip}/32"
  ServiceCIDRSpec.cidrs: "{ip}/32"

  LimitRangeSpec.limits: { type: a.b/c# }
  LimitRangeSpec>max|min|default|defaultRequest|maxLimitRequestRatio: {
    limits: [{ type: Container }],
  }
  NamespaceSpec.finalizers: a.b/c#
  NodeSpec.podCIDRs: "{ip}/32"
  Taint: { effect: NoSchedule }
  NodeAddress: { type: InternalIP, address: "{ip}" }
  NodeStatus.declaredFeatures: A#
  APIServiceCondition: { status: "True" }
  ContainerImage: { names: [a#], sizeBytes: 1 }
  ScopedResourceSelectorRequirement: { scopeName: PriorityClass, operator: In, values: [a#] }
  ResourceQuotaSpec.hard key: count/a#.b
  ResourceQuotaSpec.scopes: NotTerminating
  TopologySelectorTerm: { matchLabelExpressions: [{ key: a#, values: [a] }] }
  CSINodeDriver: { name: a#.b }
  TokenRequest: { audience: a# }

  DeploymentStrategy: { type: RollingUpdate }
  StatefulSetUpdateStrategy: { type: RollingUpdate }
  DaemonSetUpdateStrategy: { type: RollingUpdate }
  JobSpec>successPolicy|backoffLimitPerIndex|maxFailedIndexes: {
    completionMode: Indexed,
    completions: 3,
  }
  JobSpec>maxFailedIndexes: { backoffLimitPerIndex: 1 }
  JobSpec>selector: { manualSelector: true, template: { metadata: { labels: { a: b } } } }
  PodFailurePolicyRule: { action: Ignore, onExitCodes: { operator: In, values: [1] } }
  PodFailurePolicyRule>onPodConditions: { onExitCodes: null }
  PodFailurePolicyOnPodConditionsPattern: { status: "True" }
  SuccessPolicyRule: { succeededCount: 1 }
  PodDisruptionBudgetSpec>maxUnavailable: { minAvailable: null }
  MetricSpec: {
    type: Resource,
    resource: { name: cpu, target: &target { type: AverageValue, averageValue: "1" } },
  }
  MetricSpec>object: { type: Object, resource: null }
  MetricSpec>pods: { type: Pods, resource: null }
  MetricSpec>external: { type: External, resource: null }
  MetricSpec>containerResource: { type: ContainerResource, resource: null }
  MetricTarget: *target
  HPAScalingRules: { policies: [{ type: Pods, value: 1, periodSeconds: 10 }] }
  HPAScalingPolicy: { type: Pods, periodSeconds: 10 }

  PolicyRule: { verbs: [get], apiGroups: [""], resources: [a#] }
  PolicyRule>nonResourceURLs: { apiGroups: null, resources: null }
  PolicyRule.nonResourceURLs: /a#
  AggregationRule.clusterRoleSelectors: { matchLabels: { a: a# } }
  RoleBinding.subjects: { kind: User, name: a# }
  ClusterRoleBinding.subjects: { kind: User, name: a# }
  CertificateSigningRequestCondition: { status: "True" }
  PolicyRulesWithSubjects: { nonResourceRules: [{ verbs: [get], nonResourceURLs: [/a#] }] }
  PolicyRulesWithSubjects.subjects: { kind: User, user: { name: a# } }
  ResourcePolicyRule: { verbs: [get], clusterScope: true }
  NonResourcePolicyRule: { verbs: [get] }
  NonResourcePolicyRule.nonResourceURLs: /a#
  LimitResponse>queuing: { type: Queue }

  RuleWithOperations: &rule {
    apiGroups: [""],
    apiVersions: [v1],
    operations: [CREATE],
    resources: [a#],
  }
  NamedRuleWithOperations: *rule
  ValidatingWebhook: &webhook
    name: a#.b.c
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: { service: { namespace: default, name: none } }
  MutatingWebhook: *webhook
  MatchCondition: { expression: "# >= 0" }
  Validation: { expression: "# >= 0" }
  Variable: { expression: "#" }
  AuditAnnotation: { valueExpression: "'a#'" }
  Mutation: { patchType: JSONPatch, jsonPatch: { expression: *patch } }
  ParamKind: { apiVersion: v1, kind: ConfigMap }
  ParamRef: { parameterNotFoundAction: Allow, selector: {} }
  CustomResourceDefinitionVersion:
    { name: v#, storage: false, schema: { openAPIV3Schema: { type: object } } }
  CustomResourceConversion>webhook: {
    strategy: Webhook,
    webhook: {
      conversionReviewVersions: [v1],
      clientConfig: { service: { namespace: default, name: none } },
    },
  }
  CustomResourceColumnDefinition: { type: string, jsonPath: .a# }
  JSONSchemaProps.properties: { type: string }
  JSONSchemaProps.allOf: { required: [a#] }
  JSONSchemaProps.oneOf: { required: [a#] }
  JSONSchemaProps.anyOf: { required: [a#] }
  ValidationRule: { rule: "# >= 0" }

  DeviceSelector: { cel: { expression: "# >= 0" } }
  DeviceRequest: { exactly: { deviceClassName: a } }
  DeviceRequest>firstAvailable: { exactly: null }
  DeviceToleration: { key: a#, operator: Exists }
  DeviceConstraint: { matchAttribute: a.b/c# }
  DeviceClassConfiguration: &opaque { opaque: { driver: a.b, parameters: { a: a# } } }
  DeviceClaimConfiguration: *opaque
  DeviceAttribute: { string: a }
  DeviceAttribute>int|bool|version|ints|bools|strings|versions: { string: null }
  Device>requestPolicy: { allowMultipleAllocations: true }
  DeviceTaint: { effect: NoSchedule }
  ResourceSliceSpec>sharedCounters: { devices: null }
  PodGroupTemplate: { schedulingPolicy: { basic: {} } }
  PodGroupSchedulingPolicy>gang: { basic: null }
  PodGroupResourceClaim: { resourceClaimName: a# }

# The beginning, the repeated part and the end of long strings with a syntax, by the field's name.
texts:
  path: [/, a/, a]
  mountPath: [/, a/, a]
  subPath: ["", a/, a]
  subPathExpr: ["", "$(", a]
  value: ["", "$(", a]
  args: ["", "$(", a]
  image: ["", a/, "a:1"]
  schedule: ["", "1,", "1 * * * *"]
  succeededIndexes: ["", "0,", "1"]
  completedIndexes: ["", "0,", "1"]
  expression: ["", "true&&", "true"]
  rule: ["", "true&&", "true"]
  pattern: ["", "(a|b)", ""]
  jsonPath: ["", .a, ""]
  host: ["", a., a]
