# One object of each kind with most of its fields, and more where a kind has alternatives.
- apiVersion: v1
  kind: Pod
  spec:
    containers:
      - name: c
        image: x:1
        command: [a]
        args: [b]
        workingDir: /w
        ports: [{ name: http, containerPort: 80, protocol: TCP }]
        env:
          - { name: A, value: b }
          - { name: B, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        envFrom: [{ prefix: P, configMapRef: { name: m } }]
        resources: { limits: { cpu: "2", memory: 1Gi }, requests: { cpu: "1" } }
        volumeMounts: [{ name: v, mountPath: /v, subPath: s }]
        livenessProbe: { httpGet: { port: 80, path: / }, periodSeconds: 5 }
        lifecycle: { preStop: { exec: { command: [a] } } }
        securityContext: { runAsUser: 1, capabilities: { add: [NET_ADMIN] } }
    initContainers: [{ name: i, image: x:1, restartPolicy: Always }]
    volumes:
      - { name: v, emptyDir: { sizeLimit: 1Gi } }
      - { name: m, configMap: { name: m, items: [{ key: k, path: p, mode: 420 }] } }
    affinity:
      podAntiAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 1
            podAffinityTerm: { topologyKey: k, labelSelector: { matchLabels: { a: b } } }
    tolerations: [{ key: k, operator: Exists, effect: NoExecute, tolerationSeconds: 5 }]
    topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: k
        whenUnsatisfiable: DoNotSchedule
        labelSelector: { matchLabels: { a: b } }
    dnsConfig: { nameservers: [1.1.1.1] }
    hostAliases: [{ ip: 1.2.3.4, hostnames: [h] }]
    terminationGracePeriodSeconds: 5
    automountServiceAccountToken: false
    restartPolicy: OnFailure
    securityContext: { fsGroup: 1, sysctls: [{ name: a.b, value: "1" }] }
- apiVersion: v1
  kind: ConfigMap
  data: { a: b }
  binaryData: { c: AAAA }
  immutable: false
- apiVersion: v1
  kind: Secret
  type: Opaque
  data: { a: YQ== }
  stringData: { b: c }
  immutable: false
- apiVersion: v1
  kind: Secret
  type: kubernetes.io/tls
  data: { tls.crt: YQ==, tls.key: YQ== }
- apiVersion: v1
  kind: Secret
  type: kubernetes.io/dockerconfigjson
  data: { .dockerconfigjson: e30= }
- apiVersion: v1
  kind: Secret
  type: kubernetes.io/basic-auth
  stringData: { username: a, password: b }
- apiVersion: v1
  kind: Endpoints
  subsets:
    - addresses:
        - ip: 10.0.0.1
          nodeName: n
          hostname: h
          targetRef: { kind: Pod, name: p, namespace: default }
      notReadyAddresses: [{ ip: 10.0.0.2 }]
      ports: [{ name: http, port: 80, protocol: TCP, appProtocol: http }]
- apiVersion: v1
  kind: LimitRange
  spec:
    limits:
      - type: Container
        max: { cpu: "2" }
        min: { cpu: 1m }
        default: { cpu: "1" }
        defaultRequest: { cpu: 500m }
        maxLimitRequestRatio: { cpu: "4" }
      - { type: PersistentVolumeClaim, min: { storage: 1Gi }, max: { storage: 2Gi } }
- apiVersion: v1
  kind: ResourceQuota
  spec:
    hard: { pods: "4", requests.cpu: "1", count/deployments.apps: "2" }
    scopes: [NotTerminating]
    scopeSelector:
      matchExpressions: [{ scopeName: PriorityClass, operator: In, values: [high] }]
- apiVersion: v1
  kind: ServiceAccount
  secrets: [{ name: s }]
  imagePullSecrets: [{ name: i }]
  automountServiceAccountToken: false
- apiVersion: v1
  kind: PodTemplate
  template:
    metadata: { labels: { a: b } }
    spec: { containers: [{ name: c, image: x:1 }] }
- apiVersion: v1
  kind: ReplicationController
  spec:
    replicas: 1
    minReadySeconds: 1
    selector: { a: b }
    template:
      metadata: { labels: { a: b } }
      spec: { containers: [{ name: c, image: x:1 }] }
- apiVersion: v1
  kind: PersistentVolumeClaim
  spec:
    accessModes: [ReadWriteOnce]
    resources: { requests: { storage: 1Gi }, limits: { storage: 2Gi } }
    storageClassName: s
    volumeMode: Filesystem
    volumeName: v
    selector: { matchLabels: { a: b } }
    dataSource: { kind: PersistentVolumeClaim, name: o }
    volumeAttributesClassName: vac
- apiVersion: v1
  kind: PersistentVolume
  spec:
    capacity: { storage: 1Gi }
    accessModes: [ReadWriteOnce]
    persistentVolumeReclaimPolicy: Retain
    storageClassName: s
    mountOptions: [ro]
    volumeMode: Filesystem
    hostPath: { path: /x, type: Directory }
    claimRef: { namespace: default, name: c }
    nodeAffinity:
      required:
        nodeSelectorTerms: [{ matchExpressions: [{ key: k, operator: In, values: [v] }] }]
- apiVersion: v1
  kind: PersistentVolume
  spec:
    capacity: { storage: 1Gi }
    accessModes: [ReadWriteMany]
    csi:
      driver: d.e
      volumeHandle: h
      fsType: ext4
      readOnly: true
      volumeAttributes: { a: b }
      nodeStageSecretRef: { name: s, namespace: n }
      controllerPublishSecretRef: { name: s, namespace: n }
- apiVersion: v1
  kind: PersistentVolume
  spec:
    capacity: { storage: 1Gi }
    accessModes: [ReadWriteMany]
    nfs: { server: s, path: /p, readOnly: true }
- apiVersion: v1
  kind: PersistentVolume
  spec:
    capacity: { storage: 1Gi }
    accessModes: [ReadWriteMany]
    local: { path: /p, fsType: ext4 }
    nodeAffinity:
      required: { nodeSelectorTerms: [{ matchExpressions: [{ key: k, operator: Exists }] }] }
- apiVersion: v1
  kind: Node
  spec:
    podCIDR: 10.1.0.0/24
    podCIDRs: [10.1.0.0/24]
    providerID: p://1
    unschedulable: true
    taints: [{ key: k, value: v, effect: NoSchedule }]
  status:
    capacity: { cpu: "1", pods: "10" }
    allocatable: { cpu: "1" }
    addresses: [{ type: InternalIP, address: 10.0.0.1 }]
- apiVersion: v1
  kind: Namespace
  spec: { finalizers: [kubernetes] }
- apiVersion: v1
  kind: Service
  spec:
    type: ClusterIP
    selector: { a: b }
    ports:
      - { name: http, port: 80, targetPort: web, protocol: TCP, appProtocol: a.b/c }
      - { name: o, port: 81, targetPort: 8081 }
    sessionAffinity: ClientIP
    sessionAffinityConfig: { clientIP: { timeoutSeconds: 10 } }
    internalTrafficPolicy: Local
    ipFamilyPolicy: SingleStack
    externalIPs: [1.2.3.4]
    publishNotReadyAddresses: true
    trafficDistribution: PreferClose
- apiVersion: v1
  kind: Service
  spec:
    type: LoadBalancer
    selector: { a: b }
    ports: [{ port: 80 }]
    loadBalancerSourceRanges: [10.0.0.0/8]
    loadBalancerClass: a/b
    allocateLoadBalancerNodePorts: false
    externalTrafficPolicy: Local
- apiVersion: v1
  kind: Service
  spec: { type: ExternalName, externalName: a.b.c }
- apiVersion: v1
  kind: Service
  spec: { clusterIP: None, selector: { a: b }, ports: [{ port: 80 }] }
- apiVersion: v1
  kind: Service
  # Servers allocate from 30086 upwards, so no other sample can have this port.
  spec: { type: NodePort, ports: [{ port: 80, nodePort: 30023 }] }
- apiVersion: v1
  kind: Event
  involvedObject: { kind: Pod, namespace: default, name: p, apiVersion: v1 }
  reason: R
  message: m
  type: Normal
  count: 1
  source: { component: c }
  firstTimestamp: 2026-01-01T00:00:00Z
  lastTimestamp: 2026-01-01T00:00:00Z
- apiVersion: events.k8s.io/v1
  kind: Event
  eventTime: 2026-01-01T00:00:00.000000Z
  reportingController: a.b/c
  reportingInstance: i
  action: A
  reason: R
  type: Normal
  regarding: { kind: Pod, namespace: default, name: p }
  note: n
- apiVersion: apps/v1
  kind: Deployment
  spec:
    replicas: 2
    selector: { matchLabels: { a: b } }
    template:
      metadata: { labels: { a: b } }
      spec: { containers: [{ name: c, image: x:1 }] }
    strategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 25%, maxUnavailable: 1 } }
    minReadySeconds: 1
    revisionHistoryLimit: 3
    progressDeadlineSeconds: 100
    paused: true
- apiVersion: apps/v1
  kind: Deployment
  spec:
    selector: { matchLabels: { a: b } }
    template:
      metadata: { labels: { a: b } }
      spec: { containers: [{ name: c, image: x:1 }] }
    strategy: { type: Recreate }
- apiVersion: apps/v1
  kind: ReplicaSet
  spec:
    replicas: 2
    selector: { matchLabels: { a: b } }
    template:
      metadata: { labels: { a: b } }
      spec: { containers: [{ name: c, image: x:1 }] }
    minReadySeconds: 1
- apiVersion: apps/v1
  kind: DaemonSet
  spec:
    selector: { matchLabels: { a: b } }
    template:
      metadata: { labels: { a: b } }
      spec: { containers: [{ name: c, image: x:1 }] }
    updateStrategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 0, maxUnavailable: 10% } }
    minReadySeconds: 1
    revisionHistoryLimit: 3
- apiVersion: apps/v1
  kind: StatefulSet
  spec:
    replicas: 2
    serviceName: s
    selector: { matchLabels: { a: b } }
    template:
      metadata: { labels: { a: b } }
      spec: { containers: [{ name: c, image: x:1 }] }
    podManagementPolicy: Parallel
    updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 1, maxUnavailable: 1 } }
    minReadySeconds: 1
    revisionHistoryLimit: 3
    persistentVolumeClaimRetentionPolicy: { whenDeleted: Delete, whenScaled: Retain }
    ordinals: { start: 1 }
    volumeClaimTemplates:
      - metadata: { name: d }
        spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
- apiVersion: apps/v1
  kind: ControllerRevision
  revision: 1
  data: { a: 1 }
- apiVersion: batch/v1
  kind: Job
  spec:
    parallelism: 2
    completions: 3
    completionMode: Indexed
    backoffLimit: 2
    activeDeadlineSeconds: 10
    ttlSecondsAfterFinished: 5
    suspend: true
    template:
      metadata: { labels: { a: b } }
      spec: { restartPolicy: Never, containers: [{ name: c, image: x:1 }] }
    podReplacementPolicy: Failed
    podFailurePolicy:
      rules:
        - action: FailJob
          onExitCodes: { containerName: c, operator: In, values: [1, 2] }
        - { action: Ignore, onPodConditions: [{ type: DisruptionTarget, status: "True" }] }
    successPolicy: { rules: [{ succeededIndexes: 0-1, succeededCount: 1 }] }
    managedBy: a.b/c
- apiVersion: batch/v1
  kind: Job
  spec:
    completions: 3
    completionMode: Indexed
    backoffLimitPerIndex: 1
    maxFailedIndexes: 2
    template:
      metadata: { labels: { a: b } }
      spec: { restartPolicy: OnFailure, containers: [{ name: c, image: x:1 }] }
    manualSelector: true
    selector: { matchLabels: { a: b } }
- apiVersion: batch/v1
  kind: CronJob
  spec:
    schedule: "*/5 * * * *"
    timeZone: Europe/Berlin
    startingDeadlineSeconds: 10
    concurrencyPolicy: Forbid
    suspend: false
    successfulJobsHistoryLimit: 1
    failedJobsHistoryLimit: 1
    jobTemplate:
      metadata: { labels: { a: b } }
      spec:
        template:
          metadata: { labels: { a: b } }
          spec: { restartPolicy: Never, containers: [{ name: c, image: x:1 }] }
        backoffLimit: 1
- apiVersion: autoscaling/v1
  kind: HorizontalPodAutoscaler
  spec:
    scaleTargetRef: { kind: Deployment, name: d, apiVersion: apps/v1 }
    minReplicas: 1
    maxReplicas: 3
    targetCPUUtilizationPercentage: 50
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  spec:
    scaleTargetRef: { kind: Deployment, name: d, apiVersion: apps/v1 }
    minReplicas: 1
    maxReplicas: 3
    metrics:
      - type: Resource
        resource: { name: cpu, target: { type: Utilization, averageUtilization: 50 } }
      - type: Pods
        pods:
          metric: { name: m, selector: { matchLabels: { a: b } } }
          target: { type: AverageValue, averageValue: "1" }
      - type: Object
        object:
          describedObject: { kind: Ingress, name: i, apiVersion: networking.k8s.io/v1 }
          metric: { name: m }
          target: { type: Value, value: "1" }
      - type: External
        external: { metric: { name: m }, target: { type: AverageValue, averageValue: "3" } }
      - type: ContainerResource
        containerResource:
          name: cpu
          container: c
          target: { type: Utilization, averageUtilization: 5 }
    behavior:
      scaleDown:
        stabilizationWindowSeconds: 10
        selectPolicy: Max
        policies: [{ type: Pods, value: 1, periodSeconds: 10 }]
      scaleUp: { policies: [{ type: Percent, value: 10, periodSeconds: 10 }] }
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  spec:
    ingressClassName: c
    defaultBackend: { service: { name: s, port: { number: 80 } } }
    tls: [{ hosts: [a.b], secretName: t }]
    rules:
      - host: "*.a.b"
        http:
          paths:
            - path: /x
              pathType: Prefix
              backend: { service: { name: s, port: { name: http } } }
            - path: /y
              pathType: Exact
              backend: { resource: { apiGroup: g.h, kind: K, name: n } }
- apiVersion: networking.k8s.io/v1
  kind: IngressClass
  spec:
    controller: a.b/c
    parameters: { kind: K, name: n, apiGroup: g.h, scope: Namespace, namespace: default }
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  spec:
    podSelector: { matchLabels: { a: b } }
    policyTypes: [Ingress, Egress]
    ingress:
      - from:
          - podSelector: { matchLabels: { a: b } }
            namespaceSelector: { matchLabels: { a: b } }
          - { ipBlock: { cidr: 10.0.0.0/8, except: [10.1.0.0/16] } }
        ports: [{ port: 80, endPort: 90, protocol: TCP }, { port: web }]
    egress: [{ to: [{ podSelector: { matchLabels: { a: b } } }] }]
- apiVersion: networking.k8s.io/v1
  kind: ServiceCIDR
  spec: { cidrs: [10.200.0.0/24] }
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  spec:
    minAvailable: 50%
    selector: { matchLabels: { a: b } }
    unhealthyPodEvictionPolicy: AlwaysAllow
- apiVersion: rbac.authorization.k8s.io/v1
  kind: Role
  rules: [{ apiGroups: [""], resources: [pods], verbs: [get], resourceNames: [a] }]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  rules:
    - { nonResourceURLs: [/x], verbs: [get] }
    - { apiGroups: [""], resources: [pods], verbs: [get] }
  aggregationRule: { clusterRoleSelectors: [{ matchLabels: { a: b } }] }
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view }
  subjects:
    - { kind: User, name: u, apiGroup: rbac.authorization.k8s.io }
    - { kind: ServiceAccount, name: s, namespace: n }
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view }
  subjects: [{ kind: Group, name: u }, { kind: ServiceAccount, name: s, namespace: n }]
- apiVersion: storage.k8s.io/v1
  kind: StorageClass
  provisioner: a.b/c
  parameters: { a: b }
  reclaimPolicy: Retain
  mountOptions: [x]
  allowVolumeExpansion: true
  volumeBindingMode: WaitForFirstConsumer
  allowedTopologies: [{ matchLabelExpressions: [{ key: k, values: [v] }] }]
- apiVersion: storage.k8s.io/v1
  kind: CSIDriver
  spec:
    attachRequired: false
    podInfoOnMount: true
    volumeLifecycleModes: [Ephemeral]
    storageCapacity: true
    fsGroupPolicy: File
    tokenRequests: [{ audience: a, expirationSeconds: 600 }]
    requiresRepublish: true
    seLinuxMount: true
    nodeAllocatableUpdatePeriodSeconds: 10
- apiVersion: storage.k8s.io/v1
  kind: CSINode
  spec:
    drivers: [{ name: a.b, nodeID: n, topologyKeys: [k], allocatable: { count: 3 } }]
- apiVersion: storage.k8s.io/v1
  kind: CSIStorageCapacity
  storageClassName: s
  nodeTopology: { matchLabels: { a: b } }
  capacity: 1Gi
  maximumVolumeSize: 1Gi
- apiVersion: storage.k8s.io/v1
  kind: VolumeAttachment
  spec: { attacher: a.b, nodeName: n, source: { persistentVolumeName: v } }
- apiVersion: storage.k8s.io/v1
  kind: VolumeAttributesClass
  driverName: a.b
  parameters: { a: b }
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  webhooks:
    - name: a.b.c
      clientConfig: { service: { namespace: n, name: s, path: /p, port: 443 } }
      rules:
        - apiGroups: [""]
          apiVersions: [v1]
          resources: [pods]
          operations: [CREATE]
          scope: "*"
      sideEffects: None
      admissionReviewVersions: [v1]
      timeoutSeconds: 5
      failurePolicy: Ignore
      matchPolicy: Equivalent
      namespaceSelector: { matchLabels: { a: b } }
      objectSelector: { matchLabels: { a: b } }
      matchConditions: [{ name: m, expression: "true" }]
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingWebhookConfiguration
  webhooks:
    - name: a.b.c
      clientConfig: { url: https://a.b/c }
      rules:
        - apiGroups: [""]
          apiVersions: [v1]
          resources: [pods]
          operations: [CREATE]
          scope: "*"
      sideEffects: None
      admissionReviewVersions: [v1]
      timeoutSeconds: 5
      failurePolicy: Ignore
      matchPolicy: Equivalent
      namespaceSelector: { matchLabels: { a: b } }
      objectSelector: { matchLabels: { a: b } }
      matchConditions: [{ name: m, expression: "true" }]
      reinvocationPolicy: IfNeeded
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  spec:
    failurePolicy: Ignore
    paramKind: { apiVersion: v1, kind: ConfigMap }
    matchConstraints:
      resourceRules:
        - apiGroups: [""]
          apiVersions: [v1]
          resources: [pods]
          operations: [CREATE]
          scope: "*"
          resourceNames: [a]
      excludeResourceRules:
        - apiGroups: [""]
          apiVersions: [v1]
          resources: [pods]
          operations: [CREATE]
          scope: "*"
      namespaceSelector: { matchLabels: { a: b } }
      objectSelector: { matchLabels: { a: b } }
      matchPolicy: Exact
    validations:
      - expression: object.metadata.name != 'x'
        message: m
        reason: Forbidden
        messageExpression: "'a'"
    matchConditions: [{ name: m, expression: "true" }]
    auditAnnotations: [{ key: k, valueExpression: "'v'" }]
    variables: [{ name: v, expression: "1" }]
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicyBinding
  spec:
    policyName: p
    validationActions: [Deny, Audit]
    paramRef: { name: n, namespace: default, parameterNotFoundAction: Deny }
    matchResources: { namespaceSelector: { matchLabels: { a: b } } }
- apiVersion: apiregistration.k8s.io/v1
  kind: APIService
  spec:
    group: g.h
    version: v1
    groupPriorityMinimum: 10
    versionPriority: 10
    service: { name: s, namespace: n, port: 443 }
    insecureSkipTLSVerify: true
- apiVersion: scheduling.k8s.io/v1
  kind: PriorityClass
  value: 10
  description: d
  preemptionPolicy: Never
- apiVersion: coordination.k8s.io/v1
  kind: Lease
  spec:
    holderIdentity: h
    leaseDurationSeconds: 10
    acquireTime: 2026-01-01T00:00:00.000000Z
    renewTime: 2026-01-01T00:00:00.000000Z
    leaseTransitions: 1
- apiVersion: node.k8s.io/v1
  kind: RuntimeClass
  handler: h
  overhead: { podFixed: { cpu: "1" } }
  scheduling: { nodeSelector: { a: b }, tolerations: [{ key: k, operator: Exists }] }
- apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  addressType: IPv4
  endpoints:
    - addresses: [10.0.0.1]
      conditions: { ready: true, serving: true, terminating: false }
      hostname: h
      nodeName: n
      zone: z
      hints: { forZones: [{ name: z }] }
      targetRef: { kind: Pod, name: p }
  ports: [{ name: http, port: 80, protocol: TCP, appProtocol: http }]
- apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: FlowSchema
  spec:
    priorityLevelConfiguration: { name: global-default }
    matchingPrecedence: 100
    distinguisherMethod: { type: ByUser }
    rules:
      - subjects:
          - { kind: User, user: { name: u } }
          - { kind: Group, group: { name: g } }
          - { kind: ServiceAccount, serviceAccount: { name: s, namespace: n } }
        resourceRules:
          - verbs: [get]
            apiGroups: [""]
            resources: [pods]
            clusterScope: true
            namespaces: [default]
        nonResourceRules: [{ verbs: ["*"], nonResourceURLs: [/x] }]
- apiVersion: flowcontrol.apiserver.k8s.io/v1
  kind: PriorityLevelConfiguration
  spec:
    type: Limited
    limited:
      nominalConcurrencyShares: 10
      lendablePercent: 10
      borrowingLimitPercent: 10
      limitResponse: { type: Queue, queuing: { queues: 10, handSize: 3, queueLengthLimit: 10 } }
- apiVersion: resource.k8s.io/v1
  kind: DeviceClass
  spec:
    selectors: [{ cel: { expression: device.driver == 'a.b' } }]
    config: [{ opaque: { driver: a.b, parameters: { a: 1 } } }]
    extendedResourceName: a.b/c
- apiVersion: resource.k8s.io/v1
  kind: ResourceClaim
  spec:
    devices:
      requests:
        - name: r
          exactly:
            deviceClassName: c
            allocationMode: ExactCount
            count: 2
            selectors: [{ cel: { expression: "true" } }]
            tolerations: [{ key: k, operator: Exists }]
        - { name: f, firstAvailable: [{ name: s, deviceClassName: c }] }
      constraints: [{ requests: [r], matchAttribute: a.b/c }]
      config: [{ requests: [r], opaque: { driver: a.b, parameters: { a: 1 } } }]
- apiVersion: resource.k8s.io/v1
  kind: ResourceClaimTemplate
  spec:
    metadata: { labels: { a: b } }
    spec:
      devices:
        requests: [{ name: r, exactly: { deviceClassName: c, allocationMode: All } }]
- apiVersion: resource.k8s.io/v1
  kind: ResourceSlice
  spec:
    driver: a.b
    nodeName: n
    pool: { name: p, generation: 1, resourceSliceCount: 1 }
    devices:
      - name: d
        attributes: {
          a: { string: x },
          c.d/e: { int: 1 },
          f: { version: 1.2.3 },
          g: { bool: true },
        }
        capacity: { mem: { value: 1Gi } }
