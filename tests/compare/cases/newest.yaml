# Behaviour that 1.34 does not have, and that the generated cases don't reach.
saved objects:
  - "PATCH:apply configmaps/saved?fieldManager=m&dryRun=All":
      { apiVersion: v1, kind: ConfigMap, metadata: { name: saved, resourceVersion: "5" } }
  - "PATCH:apply configmaps/saved?fieldManager=m":
      { apiVersion: v1, kind: ConfigMap, metadata: { name: saved, resourceVersion: "5" } }
  - "PATCH:apply configmaps/saved?fieldManager=m":
      { apiVersion: v1, kind: ConfigMap, metadata: { name: saved, resourceVersion: "5" } }
selectors of events:
  - briefly GET events.k8s.io/v1/events?fieldSelector=involvedObject.name=a
  - briefly GET events.k8s.io/v1/events?fieldSelector=source=a
  - briefly GET events.k8s.io/v1/events?fieldSelector=reportingComponent=a
  - briefly GET events.k8s.io/v1/events?fieldSelector=regarding.name=a,reportingController=a
  - briefly GET events.k8s.io/v1/events?fieldSelector=reason=a,type=a
  - briefly GET events?fieldSelector=regarding.name=a
rules without an effect:
  - POST /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations?dryRun=All:
      metadata: { name: reviews }
      webhooks:
        - name: a.b.example
          admissionReviewVersions: [v1]
          sideEffects: None
          clientConfig: { url: "https://127.0.0.1:1" }
          rules:
            - apiGroups: ["*"]
              apiVersions: [v1]
              operations: [CREATE]
              resources: [tokenreviews]
            - apiGroups: [authentication.k8s.io, authorization.k8s.io]
              apiVersions: [v1]
              operations: [CREATE]
              resources: [tokenreviews, pods, subjectaccessreviews]
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All:
      metadata: { name: "sets.{ns}.io" }
      spec:
        group: "{ns}.io"
        scope: Namespaced
        names: { plural: sets, kind: Set }
        versions:
          - name: v1
            served: true
            storage: true
            schema:
              openAPIV3Schema:
                type: object
                properties:
                  pairs:
                    type: array
                    x-kubernetes-list-type: set
                    items: { type: object, x-kubernetes-map-type: atomic }
host names of indexed jobs:
  - briefly POST batch/v1/jobs:
      metadata: { name: jjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjj }
      spec: &indexed
        suspend: true
        completionMode: Indexed
        completions: 2
        parallelism: 2
        template: { spec: { restartPolicy: Never, containers: [{ name: c, image: x }] } }
  - briefly PATCH:merge batch/v1/jobs/jjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjj:
      spec: { completions: 100, parallelism: 100 }
  - briefly PATCH:merge batch/v1/jobs/jjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjjj:
      spec: { completions: 101, parallelism: 101 }
  - briefly POST batch/v1/jobs?dryRun=All: { metadata: { name: a.b }, spec: *indexed }
statuses:
  - "briefly PATCH:merge /api/v1/namespaces/{ns}/status": { status: { phase: Terminating } }
  - "briefly PATCH:merge /api/v1/namespaces/{ns}/status": { status: { phase: Active } }
  - briefly POST pods:
      metadata: { name: p }
      spec:
        schedulingGates: [{ name: a.b/c }]
        containers: [{ name: c, image: x, resources: { limits: { a.b/gpu: 1 } } }]
  - briefly PATCH:merge pods/p/status?dryRun=All:
      status:
        containerStatuses:
          - name: c
            allocatedResourcesStatus:
              - { name: a.b/gpu, resources: [{ resourceID: a, health: Healthy }] }
  - briefly PATCH:merge pods/p/status?dryRun=All:
      status:
        containerStatuses:
          - name: c
            allocatedResourcesStatus:
              - name: "claim:none"
                resources: [{ resourceID: a }, { resourceID: a, health: Unknown, message: "" }]
        ephemeralContainerStatuses: [{ name: e, allocatedResourcesStatus: [{ name: a.b/gpu }] }]
  - briefly POST /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies:
      metadata: { name: "{ns}" }
      spec:
        matchConstraints:
          resourceRules:
            - { apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }
        validations: [{ expression: "true" }]
  - "briefly PATCH:merge /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies/{ns}/status":
      status:
        typeChecking: { expressionWarnings: [{ fieldRef: " " }] }
        conditions: [{}, { type: A, status: Maybe, reason: "-" }, { type: A, status: "True" }]
  - "briefly DELETE /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies/{ns}"
